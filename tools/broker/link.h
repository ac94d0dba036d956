// `squall-broker link`: manages the cluster links of a running destination cluster.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/node/start_error.h"

namespace squall::tools {

struct LinkArguments {
  std::string action;
  std::string name;
  std::string bootstrap_server;
  std::string command_config;
  std::optional<std::string> source;
  std::string source_config;
  std::vector<std::string> topics;
  std::optional<std::string> pattern;
  std::vector<std::string> set;
  std::vector<std::string> unset;
  std::int32_t timeout_ms = 60'000;
  bool no_wait = false;
  bool json = false;
};

// `environment` gives the variables and reads the files.
[[nodiscard]] std::expected<void, broker::StartError> manage_link(const LinkArguments& arguments,
                                                                  const broker::ConfigSource& environment);

}  // namespace squall::tools
