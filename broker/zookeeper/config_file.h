// zoo.cfg, with ZooKeeper's own names.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/zookeeper/config.h"

namespace squall::zookeeper {

struct ConfigLine {
  std::string key;
  std::string value;
  std::size_t line = 0;
  bool in_dynamic_file = false;
};

struct ConfigProblem {
  std::size_t line = 0;  // 0: of no line, something is missing
  std::string message;
  bool in_dynamic_file = false;
};

// The `;[host:]port` at the end of a server line.
struct ServerClientPort {
  runtime::Endpoint endpoint;  // no host: all addresses
  ConfigLine line;
};

struct ParsedConfig {
  NodeConfig config;  // `id` is that of `myid`, which is not in the file
  std::vector<ConfigProblem> warnings{};
  std::map<ServerId, ServerClientPort> client_ports{};
  bool sets_client_port = false;
  bool sets_client_address = false;
  std::optional<ConfigLine> secure_client_port{};
};

// `lines` are those of zoo.cfg, followed by those of its `dynamicConfigFile`.
[[nodiscard]] std::expected<ParsedConfig, ConfigProblem> parse_node_config(std::span<const ConfigLine> lines);
// What `myid` says, for an ensemble; who is alone needs none.
[[nodiscard]] std::expected<void, std::string> set_server_id(NodeConfig& config, std::string_view myid);
// The last step, after `set_server_id`: takes the client port from the server's own line.
[[nodiscard]] std::expected<void, ConfigProblem> resolve_client_port(ParsedConfig& parsed);

}  // namespace squall::zookeeper
