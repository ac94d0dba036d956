#include "tools/squall_broker_login.h"

#include <fmt/format.h>

#include <iostream>
#include <iterator>

#include "base/text.h"
#include "broker/config/client_config.h"
#include "broker/config/quorum_addresses.h"
#include "client/client_properties.h"
#include "client/connection.h"
#include "runtime/deadline.h"
#include "runtime/linux/linux_world.h"

namespace squall::tools {
namespace {

std::expected<void, broker::StartError> connect_with(runtime::World& world, const LoginArguments& arguments,
                                                     const runtime::Endpoint& endpoint, const broker::ClientConfig& config,
                                                     ByteView request) {
  const auto security = client::security_from_properties(world, config.properties, config.jaas_file);
  if (!security)
    return broker::cannot_start(ExitCode::bad_usage, fmt::format("{}: {}", arguments.command_config, security.error()));
  const auto failed = [&](const client::Error& error) {
    return broker::cannot_start(
        ExitCode::check_failed,
        fmt::format("{}: {}", arguments.address, *security ? (*security)->explain(error) : error.to_string()));
  };
  const Duration timeout = std::chrono::milliseconds{arguments.timeout_ms};
  const auto connection = client::Connection::open(world, endpoint, {.setup_timeout = timeout, .security = *security});
  if (!connection) return failed(connection.error());
  if (!arguments.api_key) {
    const bool has_login = *security && (*security)->login();
    const bool has_tls = *security && (*security)->tls() != nullptr;
    fmt::print("connected to {} {} TLS and {}\n", printable(arguments.address), has_tls ? "with" : "without",
               has_login ? fmt::format("logged in with {}", to_string((*security)->login()->mechanism)) : "did not log in");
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
