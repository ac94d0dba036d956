#include "broker/link/source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/link_settings.h"
#include "broker/config/quorum_addresses.h"
#include "core/client/client_properties.h"

namespace squall::broker {

std::expected<client::ClusterOptions, std::string> source_options(runtime::World& world, const raft::LinkImage& link,
                                                                  std::string_view purpose) {
  client::ClusterOptions options;
  auto servers = parse_bootstrap_servers(link_text(link.settings, "bootstrap.servers"));
  if (!servers || servers->empty()) return std::unexpected("bootstrap.servers: must be HOST:PORT");
  options.bootstrap = *std::move(servers);
  options.connection.client_id = fmt::format("squall-link-{}-{}", link.name, purpose);
  options.connection.request_timeout = std::chrono::milliseconds{link_integer(link.settings, "request.timeout.ms")};
  options.connection.setup_timeout = options.connection.request_timeout;
  // A copy, because the caller's link may change during the wait.
  const client::ClientProperties properties = link.settings;
  auto security = client::security_from_properties(world, properties);
  if (!security) return std::unexpected(std::move(security.error()));
  options.connection.security = *std::move(security);
  return options;
}

std::string explain_source_error(const client::ClusterOptions& options, const client::Error& error) {
  const auto& security = options.connection.security;
  std::string reason = security ? security->explain(error) : error.to_string();
  if (client::is_authentication_failure(error)) return fmt::format("authentication failed: {}; check the credentials", reason);
  if (error.detail == client::tls_handshake_failed) {
    return fmt::format("{}{} security.protocol and ssl.*", reason, reason.ends_with('?') ? " Check" : "; check");
  }
  if (error.failure == client::Failure::unsupported)
    return fmt::format("{}; the address may be a controller's listener, or the broker too old", reason);
  using enum runtime::IoError;
  const bool is_dial_error = std::ranges::any_of(std::array{connection_refused, unreachable, name_not_resolved},
                                                 [&](runtime::IoError one) { return error.detail == runtime::to_string(one); });
  if (is_dial_error || error.failure == client::Failure::timed_out) {
    return fmt::format("unreachable: {}; check the address and the network", reason);
  }
  if (error.failure == client::Failure::disconnected || error.failure == client::Failure::malformed) {
    return fmt::format("{}; if this persists, check that security.protocol matches the listener", reason);
  }
  return reason;
}

}  // namespace squall::broker
