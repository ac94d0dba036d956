// `squall-broker restore-topic`: creates a topic in a running cluster from the segments in the object store.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/node/start_error.h"

namespace CLI {
class App;
}

namespace squall::tools {

struct RestoreArguments {
  bool is_requested = false;
  std::string topic;
  std::string new_name;
  std::string cluster_id;
  std::string topic_id;
  std::string bootstrap_server;
  std::string command_config;
  std::vector<std::string> starts;
  std::vector<std::string> settings;
  std::int32_t partitions = 0;
  std::int16_t replication_factor = -1;
  std::int32_t timeout_ms = 60'000;
  bool dry_run = false;
};

void add_restore_topic(CLI::App& app, RestoreArguments& into);

// `config` names the store. `environment` gives the variables and reads the files.
[[nodiscard]] std::expected<void, broker::StartError> restore_topic(const RestoreArguments& arguments,
                                                                    const broker::BrokerConfig& config,
                                                                    const broker::ConfigSource& environment);

}  // namespace squall::tools
