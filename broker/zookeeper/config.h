// What one server of an ensemble is told: the keys of zoo.cfg that have a meaning here, by the names of their fields.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "broker/zookeeper/ensemble/types.h"
#include "core/base/time.h"
#include "core/runtime/io.h"

namespace squall::zookeeper {

// `server.N=host:port:port`
struct PeerConfig {
  ServerId id{};
  std::string host{};
  std::uint16_t quorum_port = 2888;    // where the leader is followed
  std::uint16_t election_port = 3888;  // where votes are told
};

struct NodeConfig {
  ServerId id{1};                   // `myid`
  std::vector<PeerConfig> peers{};  // all servers, this one too; empty: it is alone
  // Where clients are served. Port 0: any, see Node::client_endpoint.
  runtime::Endpoint client{.host = "0.0.0.0", .port = 2181};
  runtime::Endpoint metrics{.host = "127.0.0.1", .port = 0};  // for squall-broker's HTTP endpoint; port 0: none
  bool peers_on_all_addresses = false;                        // quorumListenOnAllIPs
  std::string data_dir = "/var/lib/zookeeper";                // made if its parent exists

  Duration tick_time = std::chrono::milliseconds{2000};  // sessions expire at ticks
  std::int32_t init_limit = 10;                          // ticks for a follower to find and copy its leader
  std::int32_t sync_limit = 5;                           // ticks that a follower and its leader may be silent
  Duration session_timeout_min{};                        // 0: 2 ticks
  Duration session_timeout_max{};                        // 0: 20 ticks
  std::int32_t snap_count = 100'000;                     // transactions from one snapshot to the next, about
  std::int32_t snap_retain_count = 3;                    // snapshots kept; at least 3 in ZooKeeper, at least 1 here
  std::int32_t client_connections_max = 60;              // of one address; 0: no limit (maxClientCnxns)
  std::uint32_t frame_bytes_max = 0xfffff;               // of one request (jute.maxbuffer)
  std::set<std::string> commands{"srvr"};                // four-letter words that are answered; "*": all

  [[nodiscard]] Duration timeout_min() const { return session_timeout_min.count() > 0 ? session_timeout_min : 2 * tick_time; }
  [[nodiscard]] Duration timeout_max() const { return session_timeout_max.count() > 0 ? session_timeout_max : 20 * tick_time; }
};

}  // namespace squall::zookeeper
