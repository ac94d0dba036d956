// One server of an ensemble: what `squall-broker zookeeper` runs and what a simulated node runs.
//
//   Node node{world, config};
//   if (auto started = node.start(); !started) fatal(started.error().code, started.error().message);
//   ...
//   node.stop();
//
// Everything it does, it does through the World. It owns its fibers; `start` and `stop` are called from a fiber of the same
// World. When its virtual node dies, its fibers are unwound and destroying it waits for nothing.
//
// Clients speak ZooKeeper 3.8's protocol to it, and may use any server of the ensemble. A server that knows no leader with a
// majority behind it serves nobody: it closes connections as they come. Servers speak a protocol of their own among each other,
// so an ensemble cannot be mixed from these and ZooKeeper's.
//
// Events (core/runtime/events.h): zab-role-changed (one server at most leads and `serves` in an epoch), transaction-applied (at
// each server), session-expired (at the leader, when it decides so).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "broker/zookeeper/config.h"
#include "broker/zookeeper/ensemble/types.h"
#include "broker/zookeeper/node_error.h"
#include "core/runtime/world.h"

namespace squall::zookeeper {

class Observer;
struct NodeState;

class Node {
 public:
  // `observer` is optional, and outlives all fibers of the node.
  Node(runtime::World& world, NodeConfig config, Observer* observer = nullptr);
  // The node has been stopped, has never been started, or its virtual machine has died.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // May wait. Recovers snapshot and log, opens the ports and begins to look for a leader; it does not wait for one. After a
  // failure, `stop` as ever.
  [[nodiscard]] NodeResult<void> start();
  // May wait. Closes all connections (sessions go on: their clients find another server), makes the log durable. Does nothing
  // the second time.
  void stop();
  // Waits until the node cannot go on by itself (its disk has failed), then says why; nothing after `stop`.
  [[nodiscard]] std::optional<NodeError> wait_until_failed();

  // ---- for who looks at the node from outside; never waits ----
  enum class Role : std::uint8_t { looking, following, leading };
  struct Standing {
    Role role = Role::looking;
    bool serves = false;  // a majority has followed its leader, and it is up to date: clients are served
    ServerId leader{};    // whom it follows, itself if it leads; no_server while it looks
    Epoch epoch{};        // of that leader, once it is known
    Zxid applied{};       // the last transaction that its tree shows
    std::size_t sessions = 0;
    std::size_t connections = 0;
    std::size_t znodes = 0;
  };
  [[nodiscard]] Standing standing() const;
  // Of all znodes and sessions; equal on all servers that have applied as much. Costs O(znodes).
  [[nodiscard]] std::uint32_t digest() const;
  // With the port that the world chose. After `start`.
  [[nodiscard]] runtime::Endpoint client_endpoint() const;

 private:
  void collect(runtime::MetricPage& page) const;

  std::shared_ptr<NodeState> state_;  // held by its fibers, too: on a dead node they are unwound in any order
  std::shared_ptr<const runtime::Metrics::Collector> collector_;
};

}  // namespace squall::zookeeper
