#include "sim/targets/hosted/server_tls.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/tls.h"
#include "sim/scenario/plan/security.h"
#include "sim/targets/launch/run_directory.h"
#include "sim/world/simulation.h"
#include "sim/world/tls_store.h"

namespace squall::scenarios {
namespace {

WallTime unskewed_wall_time(const sim::Simulation& simulation, Instant at) {
  return simulation.options().wall_start + std::chrono::floor<std::chrono::milliseconds>(at.time_since_epoch());
}

}  // namespace

ServerTls::ServerTls(const TargetSetup& setup, const supervisor::Host& host)
    : setup_{setup}, host_{host}, context_{SSL_CTX_new_ex(authority_.crypto().context(), nullptr, TLS_client_method())} {
  SSL_CTX* const context = context_.get();
  require_openssl(context != nullptr &&
                  X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority_.root().certificate.get()) == 1);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
}

std::expected<void, std::string> ServerTls::install(sim::Node& machine, const NodeLayout& node, supervisor::Timer& timer) {
  if (replaces_certificates(setup_.plan)) follow_expiry(machine, node, timer, std::nullopt);
  const auto written = write_node_file(host_.outer_path(node.trust_store()), authority_.root().certificate_pem());
  return written ? write_key_store(node, std::nullopt) : written;
}

std::expected<void, std::string> ServerTls::write_key_store(const NodeLayout& node, std::optional<WallTime> expires) {
  const TestIdentity identity = authority_.issue_node(std::string{super_user}, node.name, expires);
  const std::string path = host_.outer_path(node.key_store());
  if (auto written = write_node_file(path + ".new", identity.key_pem() + identity.certificate_pem()); !written) return written;
  std::error_code error;
  std::filesystem::rename(path + ".new", path, error);
  if (error) return std::unexpected(fmt::format("cannot replace {}: {}", node.key_store(), error.message()));
  return {};
}

// A server does not start with an expired certificate, so a starting one keeps its valid one.
void ServerTls::follow_expiry(sim::Node& machine, const NodeLayout& node, supervisor::Timer& timer,
                              std::optional<Instant> written) {
  timer.after(key_store_check_interval / 2, [this, &machine, &node, &timer, written] {
    const std::optional<Instant> wanted = setup_.processes.certificate_expiry(machine.index());
    const auto expires = wanted ? std::optional{unskewed_wall_time(machine.simulation(), *wanted)} : std::nullopt;
    const bool is_replaced =
        wanted != written && setup_.processes.is_serving(machine.index()) && write_key_store(node, expires).has_value();
    follow_expiry(machine, node, timer, is_replaced ? wanted : written);
  });
}

std::unique_ptr<MemoryTls> ServerTls::translate(sim::Node& machine, std::unique_ptr<runtime::Connection>& connection) {
  runtime::TlsSettings settings{.client_auth = runtime::ClientAuth::requested};
  settings.key_store = {.origin = "key store", .content = server_key_store(setup_.plan.servers.at(machine.index()))};
  settings.trust_store = {.origin = "trust store", .content = sim::trust_store_text({std::string{cluster_authority}})};
  const auto credentials = machine.world().load_tls(settings);
  SQUALL_ASSERT(credentials.has_value(), "the harness writes well-formed stores");
  const runtime::TlsHandshake peer = (*credentials)->handshake(connection, std::nullopt);
  if (!peer) return nullptr;

  const TestIdentity* identity = nullptr;
  if (const std::optional<std::string>& subject = peer->subject) {
    const auto [user, is_new] = users_.try_emplace(subject->substr(subject->find('=') + 1));
    if (is_new) user->second = authority_.issue_client(user->first);
    identity = &user->second;
  }
  auto session = std::make_unique<MemoryTls>(context_.get(), identity);
  require_openssl(SSL_set1_host(session->ssl(), machine.host().c_str()) == 1);
  const WallTime now = unskewed_wall_time(machine.simulation(), machine.simulation().now());
  X509_VERIFY_PARAM_set_time(SSL_get0_param(session->ssl()), now.time_since_epoch() / std::chrono::seconds{1});
  SSL_set_connect_state(session->ssl());
  return session;
}

}  // namespace squall::scenarios
