// The `--command-config` file of a tool: Kafka's client properties.
#pragma once

#include <expected>
#include <string>

#include "broker/config/config.h"

namespace squall::broker {

struct ClientConfig {
  ConfigValues properties;
  std::string jaas_file;  // its text; empty if KAFKA_OPTS names none
};

// Uses the file, text, environment and `read_file` of `source`. Expands the placeholders of config providers.
[[nodiscard]] std::expected<ClientConfig, std::string> parse_client_config(const ConfigSource& source);

}  // namespace squall::broker
