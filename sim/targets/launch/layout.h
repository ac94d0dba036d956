// Where the servers of a real cluster are: their addresses and directories. The layout is fixed for the whole run.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/plan/plan.h"
#include "sim/targets/target.h"

namespace squall::scenarios {

// The entries of a properties file.
using NodeProperties = std::map<std::string, std::string, std::less<>>;

struct NodeLayout {
  std::string name;                    // broker-1, controller-1, zookeeper-1
  const ServerPlan* server = nullptr;  // null for a ZooKeeper server
  std::int64_t zookeeper_id = 0;       // from 1
  std::string host;                    // an IPv4 address
  std::uint16_t client_port = 0;       // PLAINTEXT, or ZooKeeper's clientPort
  std::uint16_t quorum_port = 0;       // CONTROLLER, or ZooKeeper's quorum port
  std::uint16_t election_port = 0;     // ZooKeeper only
  std::uint16_t metrics_port = 0;      // 0: the server is not scraped
  std::string directory;               // absolute; the working directory, with the settings and `server.log`

  // Holds all stored data. A wipe empties it.
  [[nodiscard]] std::string data_directory() const { return directory + "/data"; }
  // PEM files, which the target writes for a cluster with TLS.
  [[nodiscard]] std::string key_store() const { return directory + "/keystore.pem"; }
  [[nodiscard]] std::string trust_store() const { return directory + "/truststore.pem"; }
  // Receives standard output and standard error of all commands.
  [[nodiscard]] std::string log_file() const { return directory + "/server.log"; }
  [[nodiscard]] runtime::Endpoint endpoint(ListenerKind listener) const {
    return {.host = host, .port = listener == ListenerKind::controller ? quorum_port : client_port};
  }
};

struct ClusterLayout {
  std::vector<NodeLayout> nodes;  // `Plan::servers`, at their `NodeIndex`; then the ZooKeeper servers
  std::string release_version{};  // that new directories are formatted with; empty: the default of the software
  NodeProperties features{};      // the levels that differ from those of that release
  std::string store_directory{};  // of tiered storage; all servers share it

  // The nodes have no addresses yet.
  [[nodiscard]] static ClusterLayout of(const Plan& plan, const std::string& directory);
  // Null if there is no such server.
  [[nodiscard]] const NodeLayout* find(std::string_view name) const;
  // The real address of one such as broker-1:9092, which is how the plan names servers. Others are returned unchanged.
  [[nodiscard]] runtime::Endpoint resolve(const runtime::Endpoint& endpoint) const;
  // Replaces the plan's addresses and directories in a server's settings with the real ones.
  [[nodiscard]] NodeProperties localize(NodeProperties properties, const NodeLayout& node) const;
};

}  // namespace squall::scenarios
