#include "tools/broker/login.h"

#include <fmt/format.h>

#include <iostream>
#include <iterator>

#include "broker/config/client_config.h"
#include "broker/config/quorum_addresses.h"
#include "broker/config/spelling.h"
#include "core/base/text.h"
#include "core/client/client_properties.h"
#include "core/client/connection.h"
#include "core/protocol/messages/describe_cluster.h"
#include "core/protocol/messages/metadata.h"
#include "core/runtime/deadline.h"
#include "core/runtime/linux/linux_world.h"

namespace squall::tools {
namespace {

void warn_about_client_properties(const LoginArguments& arguments, const broker::ConfigValues& properties) {
  for (const auto& [key, value] : properties) {
    std::string_view warning;
    if (broker::is_jaas_with_curly_quotes(key, value)) warning = broker::curly_quotes_warning;
    if (!properties.contains("security.protocol") && broker::is_near_miss(key, "security.protocol")) {
      warning = "unknown key, so the connection uses neither TLS nor SASL; did you mean 'security.protocol'?";
    }
    if (warning.empty()) continue;
    fmt::print(stderr, "squall-broker: warning: {}: {}: {}\n", arguments.command_config, printable(key), warning);
  }
}

// `reason` differs from the error's own text after a failed TLS handshake.
bool was_closed_by_peer(const client::Error& error, std::string_view reason) {
  using enum runtime::IoError;
  for (const runtime::IoError dial_error : {connection_refused, unreachable, name_not_resolved}) {
    if (error.detail == runtime::to_string(dial_error)) return false;
  }
  return error.failure == client::Failure::disconnected &&
         (reason == error.to_string() || reason.contains("closed") || reason.contains("reset"));
}

// A SASL listener serves ApiVersions before the login, so an open connection proves nothing. Any response to these does.
client::Result<void> send_authenticated_request(client::Connection& connection, Instant deadline) {
  client::ResponseBody body;
  protocol::MetadataRequest metadata;
  metadata.topics.emplace();
  const auto from_broker = connection.call(metadata, body, deadline);
  if (from_broker) return {};
  if (from_broker.error().failure != client::Failure::unsupported) return std::unexpected{from_broker.error()};
  const auto from_controller = connection.call(protocol::DescribeClusterRequest{}, body, deadline);
  if (from_controller) return {};
  return std::unexpected{from_controller.error()};
}

std::expected<void, broker::StartError> connect_with(runtime::World& world, const LoginArguments& arguments,
                                                     const runtime::Endpoint& endpoint, const broker::ClientConfig& config,
                                                     ByteView request) {
  const auto security = client::security_from_properties(world, config.properties, config.jaas_file);
  if (!security)
    return broker::cannot_start(ExitCode::bad_usage, fmt::format("{}: {}", arguments.command_config, security.error()));
  const auto failed = [&](const client::Error& error) {
    const std::string reason = *security ? (*security)->explain(error) : error.to_string();
    return broker::cannot_start(
        ExitCode::check_failed,
        fmt::format("{}: {}{}", arguments.address, reason,
                    was_closed_by_peer(error, reason) ? "; check that security.protocol matches the listener" : ""));
  };
  const Duration timeout = std::chrono::milliseconds{arguments.timeout_ms};
  const auto connection = client::Connection::open(world, endpoint, {.setup_timeout = timeout, .security = *security});
  if (!connection) return failed(connection.error());
  if (!arguments.api_key) {
    if (const auto served = send_authenticated_request(**connection, runtime::deadline_in(world, timeout)); !served) {
      return failed(served.error());
    }
    const bool has_login = *security && (*security)->login();
    const bool has_tls = *security && (*security)->tls() != nullptr;
    fmt::print("connected to {} {} TLS{}; the listener accepts requests\n", printable(arguments.address),
               has_tls ? "with" : "without",
               has_login ? fmt::format(" and logged in with {}", to_string((*security)->login()->mechanism)) : "");
    return {};
  }
  client::ResponseBody response;
  const auto called =
      (*connection)
          ->call_encoded(*arguments.api_key, arguments.api_version, request, response, runtime::deadline_in(world, timeout));
  if (!called) return failed(called.error());
  fmt::print("{}", as_text(response.bytes));
  return {};
}

}  // namespace

std::expected<void, broker::StartError> log_in(const LoginArguments& arguments, const broker::ConfigSource& source) {
  const auto endpoints = broker::parse_bootstrap_servers(arguments.address);
  if (!endpoints || endpoints->size() != 1) return broker::cannot_start(ExitCode::bad_usage, "give the listener as HOST:PORT");
  const auto config = broker::parse_client_config(source);
  if (!config) return broker::cannot_start(ExitCode::bad_usage, config.error());
  warn_about_client_properties(arguments, config->properties);
  std::string request;
  if (arguments.api_key) request.assign(std::istreambuf_iterator<char>{std::cin}, {});
  runtime::LinuxOptions options;
  options.least_level = runtime::EventLevel::off;
  runtime::LinuxWorld world{options};
  std::expected<void, broker::StartError> result;
  world.run([&] { result = connect_with(world, arguments, endpoints->front(), *config, as_bytes(request)); });
  return result;
}

}  // namespace squall::tools
