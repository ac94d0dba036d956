// Some brokers, each with a controller, around one tree of znodes. Nothing happens by itself: a test chooses which request is
// served next, which answer arrives, and what is lost. Every write and every message is held against what must always be true:
//
//   - a partition has one leader in one leader epoch, whoever looks;
//   - what a controller writes is written in its own epoch, while that is the newest;
//   - requests to brokers with one controller epoch come from one controller.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/zookeeper/controller/controller.h"
#include "core/base/random.h"
#include "sim/components/zookeeper/znode_tree.h"

namespace squall::zookeeper::testing {

// What a broker was told of a partition.
struct ToldState {
  NodeId leader = no_node;
  LeaderEpoch leader_epoch = no_epoch;
  std::int32_t partition_epoch = -1;
  Nodes in_sync;
  bool operator==(const ToldState&) const = default;
};

// As a broker does, it takes nothing from a controller, or for a life, that is over.
struct ModelBroker {
  Zxid epoch;
  ControllerEpoch controller_epoch{-1};
  std::map<PartitionName, ToldState> roles;     // by LeaderAndIsr
  std::map<PartitionName, ToldState> metadata;  // by UpdateMetadata
  std::set<NodeId> live;
  std::set<PartitionName> broken;  // in a directory that has failed
};

struct ModelNode {
  NodeId id;
  std::unique_ptr<Controller> controller;  // null: the process is down
  ModelBroker broker;
  SessionId session = no_session;
  bool session_over = false;  // and the node does not know it yet
  std::deque<ZnodeAsk> requests;
  std::deque<std::variant<ZnodeAnswered, WatchFired>> inbox;
  std::map<std::pair<NodeId, Zxid>, std::deque<ControlRequest>> channels;
};

class ClusterModel {
 public:
  explicit ClusterModel(std::int32_t nodes, ControllerSettings settings = {});

  [[nodiscard]] ZnodeTree& tree() { return tree_; }
  [[nodiscard]] ModelNode& node(std::int32_t id) { return nodes_.at(static_cast<std::size_t>(id)); }
  [[nodiscard]] std::vector<ModelNode>& nodes() { return nodes_; }
  // Null if nobody is.
  [[nodiscard]] ModelNode* active();
  // What stands in a state znode.
  [[nodiscard]] std::optional<LeaderAndIsr> state(const std::string& topic, std::int32_t partition = 0) const;

  // ---- nodes and their sessions ----
  void start(ModelNode& node);
  void crash(ModelNode& node);  // its session lives on until it expires
  void expire(ModelNode& node);
  void notice_expiry(ModelNode& node);                        // and opens another session
  void lose_connection(ModelNode& node, std::size_t served);  // so many requests were, but nobody hears of it

  // ---- what is on its way; false: nothing is ----
  bool serve(ModelNode& node);
  bool deliver(ModelNode& node);
  // The next request to that broker. If the answer is lost, it will be sent again.
  bool deliver_control(ModelNode& sender, NodeId to, bool answer_lost = false);
  // Both at once, for one node alone.
  bool advance(ModelNode& node) {
    const bool served = serve(node);
    return deliver(node) || served;
  }
  // Everything, until nothing is on its way.
  void settle();
  void pass(Duration time) { now_ += time; }
  void tick(ModelNode& node) { take(node, node.controller->step(now_, Tick{})); }

  // ---- people, and brokers that want something ----
  void create_topic(const std::string& name, std::vector<Nodes> replicas);
  template <class Ask>
  AskTag ask(ModelNode& node, decltype(Ask::request) request) {
    const AskTag tag = next_ask_;
    ++next_ask_;
    take(node, node.controller->step(now_, Ask{tag, std::move(request)}));
    return tag;
  }
  // A leader writes the ISR itself, as before Kafka 2.7, and leaves a note. False: somebody was faster.
  bool write_isr(ModelNode& leader, const PartitionName& partition, Nodes in_sync);

  // That it has all come together: one controller, leaders where there can be, and brokers that know what the znodes say.
  void expect_converged();

  std::map<AskTag, Answer> answers;
  std::vector<std::pair<NodeId, PhaseReached>> phases;
  std::vector<std::pair<NodeId, ControlRequest>> sent;  // by whom

 private:
  template <class Event>
  void step(ModelNode& node, Event event) {
    if (node.controller) take(node, node.controller->step(now_, std::move(event)));
  }
  void take(ModelNode& node, Effects effects);
  void open_session(ModelNode& node);
  void check_write(const std::string& path, const Znode& znode);
  ControlResponse handle(ModelNode& node, Zxid told_epoch, const ControlBody& body);
  void expect_told(const ModelNode& node);

  ControllerSettings settings_;
  ZnodeTree tree_;
  std::vector<ModelNode> nodes_;
  Instant now_{};
  SessionId next_session_{1};
  AskTag next_ask_{1};
  bool leader_writes_ = false;
  std::map<std::pair<std::string, LeaderEpoch>, NodeId> leaders_;  // by path and life of the topic
  std::map<std::int32_t, std::int32_t> controllers_;               // by epoch
};

[[nodiscard]] TopicAssignment assignment_of(std::vector<Nodes> replicas, Uuid id);

}  // namespace squall::zookeeper::testing
