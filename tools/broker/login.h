// `squall-broker login`: tests client properties against a listener. The cluster tool also sends its requests through it.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "broker/config/config.h"
#include "broker/node/start_error.h"

namespace squall::tools {

struct LoginArguments {
  std::string address;  // HOST:PORT
  std::string command_config;
  std::int32_t timeout_ms = 10'000;
  // If set, standard input is the body of one request, and the body of its response goes to standard output.
  std::optional<std::int16_t> api_key;
  std::int16_t api_version = 0;
};

// `source` holds the text of the client properties.
[[nodiscard]] std::expected<void, broker::StartError> log_in(const LoginArguments& arguments,
                                                             const broker::ConfigSource& source);

}  // namespace squall::tools
