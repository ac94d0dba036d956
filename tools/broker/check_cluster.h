// `squall-broker check-cluster`: names what a live cluster uses and a Squall node lacks. It only reads.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "broker/config/config.h"
#include "broker/node/start_error.h"

namespace CLI {
class App;
}

namespace squall::tools {

struct CheckClusterArguments {
  std::string bootstrap_server;
  std::string command_config;
  std::int32_t timeout_ms = 10'000;
  bool json = false;
};

CLI::App* add_check_cluster(CLI::App& app, CheckClusterArguments& into);

// Prints the findings. Fails if something would stop working or could not be checked. `source` supplies the environment.
[[nodiscard]] std::expected<void, broker::StartError> check_cluster(const CheckClusterArguments& arguments,
                                                                    broker::ConfigSource source);

}  // namespace squall::tools
