// Controllers of a quorum that take over from ZooKeeper mode: each with the core of the migration, around one tree of znodes
// and one metadata log. Nothing happens by itself: a test chooses whose request is served next, and what is lost.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "broker/zk_mode/migration/migration.h"
#include "sim/components/zookeeper/znode_tree.h"
#include "tests/raft/controller/fixture.h"

namespace squall::broker {

class QuorumModel {
 public:
  struct Node {
    explicit Node(MigrationSettings settings) : core{std::move(settings)} {}
    Migration core;
    zookeeper::SessionId session = zookeeper::no_session;
    std::deque<zookeeper::ZnodeAsk> requests;
    std::deque<std::variant<zookeeper::ZnodeAnswered, zookeeper::WatchFired>> inbox;
    std::shared_ptr<const raft::MetadataImage> seen = std::make_shared<const raft::MetadataImage>();
  };

  // Brokers 0 to `brokers` - 1 are registered in znodes, and one of them is the controller; no node leads yet.
  QuorumModel(std::int32_t nodes, std::int32_t brokers);

  // As a broker's controller would have left it: with a leader for each partition.
  void create_znode_topic(const std::string& name, const std::vector<zookeeper::Nodes>& replicas);
  void register_in_quorum(std::int32_t brokers);
  // The two registrations of a restarted broker: with the quorum, where it starts fenced, and in ZooKeeper.
  void register_incarnation(std::int32_t id, Uuid incarnation);
  void replace_broker_znode(std::int32_t id, Uuid incarnation);
  // The node's controller is active from here on; who led before does not know.
  void elect(Node& node);
  void open_session(Node& node);

  // Hands over what is committed.
  void publish(Node& node);
  // False: nothing is on its way.
  bool serve(Node& node);
  bool deliver(Node& node);
  void lose_connection(Node& node, std::size_t served);  // so many requests were, but nobody hears of it
  // Everything of all nodes, until nothing is on its way.
  void settle();

  // The znodes say what the log says, in forms that a broker's controller could go on from.
  void expect_mirrored() const;
  [[nodiscard]] std::optional<zookeeper::LeaderAndIsr> state(const std::string& topic, std::int32_t partition = 0) const;

  zookeeper::testing::ZnodeTree tree;
  raft::Cluster quorum;
  std::vector<std::unique_ptr<Node>> nodes;
  std::vector<std::string> phases;
  std::string why;         // of the last phase that told it
  std::size_t served = 0;  // requests to the ensemble
  std::vector<zookeeper::ControlRequest> told;

 private:
  void take(Node& node, MigrationEffects effects);

  Instant now_{};
  LeaderEpoch epoch_{1};
  Node* leader_ = nullptr;
  std::uint64_t znode_topics_ = 0;
  zookeeper::SessionId next_session_{100};
};

}  // namespace squall::broker
