#include "tests/zookeeper/controller/cluster_model.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "broker/zookeeper/controller/znodes.h"
#include "core/base/overloaded.h"
#include "core/base/reassignment.h"

namespace squall::zookeeper::testing {
namespace {

Nodes nodes_of(const std::vector<std::int32_t>& ids) {
  Nodes nodes;
  for (const std::int32_t id : ids) nodes.emplace_back(id);
  return nodes;
}

std::string topic_of(const std::string& state_path) {
  const std::size_t begin = topics_path.size() + 1;
  return state_path.substr(begin, state_path.find('/', begin) - begin);
}

}  // namespace

TopicAssignment assignment_of(std::vector<Nodes> replicas, Uuid id) {
  TopicAssignment topic{.id = id, .partitions = {}};
  for (Nodes& nodes : replicas) topic.partitions.push_back({.replicas = std::move(nodes), .adding = {}, .removing = {}});
  return topic;
}

ClusterModel::ClusterModel(std::int32_t nodes, ControllerSettings settings) : settings_{std::move(settings)} {
  tree_.on_watch = [this](SessionId session, const WatchFired& event) {
    for (ModelNode& node : nodes_) {
      if (node.session == session) node.inbox.emplace_back(event);
    }
  };
  tree_.on_write = [this](SessionId, const std::string& path, const Znode& znode) { check_write(path, znode); };
  for (const std::string_view path : persistent_paths()) tree_.create(std::string{path}, std::nullopt);
  nodes_.resize(static_cast<std::size_t>(nodes));
  for (std::int32_t id = 0; id < nodes; ++id) node(id).id = NodeId{id};
  for (ModelNode& each : nodes_) start(each);
}

ModelNode* ClusterModel::active() {
  const Znode* const znode = tree_.find(std::string{controller_path});
  if (znode == nullptr) return nullptr;
  const auto owner = std::ranges::find(nodes_, znode->stat.ephemeral_owner, &ModelNode::session);
  return owner == nodes_.end() || !owner->controller || !owner->controller->is_active() ? nullptr : &*owner;
}

std::optional<LeaderAndIsr> ClusterModel::state(const std::string& topic, std::int32_t partition) const {
  const Znode* const znode = tree_.find(state_path(topic, PartitionIndex{partition}));
  return znode == nullptr ? std::nullopt : decode_state(*znode->data, znode->stat.version);
}

// ---- what must always be true ----

void ClusterModel::check_write(const std::string& path, const Znode& znode) {
  if (!path.ends_with("/state")) return;
  const auto state = decode_state(*znode.data, znode.stat.version);
  ASSERT_TRUE(state) << path;
  const Zxid life = tree_.find(topic_path(topic_of(path)))->stat.created_zxid;
  const auto known = leaders_.emplace(std::pair{fmt::format("{} {}", life, path), state->leader_epoch}, state->leader);
  EXPECT_EQ(known.first->second, state->leader) << "two leaders of " << path << " in epoch " << state->leader_epoch.value();
  EXPECT_TRUE(state->leader == no_node || has(state->in_sync, state->leader)) << path;
  if (leader_writes_) return;
  const Znode* const epoch = tree_.find(std::string{controller_epoch_path});
  EXPECT_EQ(state->controller_epoch, decode_controller_epoch(*epoch->data)) << "a deposed controller writes " << path;
}

// ---- nodes and their sessions ----

void ClusterModel::open_session(ModelNode& node) {
  node.session = next_session_;
  ++next_session_;
  node.session_over = false;
  node.requests.clear();
  node.inbox.clear();
  const BrokerRegistration registration{.endpoints = {{"PLAINTEXT", fmt::format("broker-{}", node.id), 9092, 0}},
                                        .rack = std::nullopt};
  tree_.create(broker_path(node.id), encode_broker(registration, WallTime{}), CreateMode::ephemeral, node.session);
  node.broker.epoch = tree_.find(broker_path(node.id))->stat.created_zxid;
  step(node, SessionEstablished{node.session, WallTime{}});
}

void ClusterModel::start(ModelNode& node) {
  if (node.controller) return;
  if (node.session != no_session) tree_.expire(node.session);
  node.broker = {};
  node.channels.clear();
  ControllerSettings settings = settings_;
  settings.node_id = node.id;
  node.controller = std::make_unique<Controller>(settings);
  open_session(node);
}

void ClusterModel::crash(ModelNode& node) {
  node.controller.reset();
  node.requests.clear();
  node.inbox.clear();
  node.channels.clear();
}

void ClusterModel::expire(ModelNode& node) {
  if (node.session == no_session || node.session_over) return;
  node.session_over = true;
  tree_.expire(node.session);
}

void ClusterModel::notice_expiry(ModelNode& node) {
  if (!node.controller || !node.session_over) return;
  step(node, SessionExpired{});
  open_session(node);
}

void ClusterModel::lose_connection(ModelNode& node, std::size_t served) {
  if (!node.controller || node.session_over) return;
  std::vector<ZnodeTag> lost;
  std::erase_if(node.inbox, [&lost](const auto& event) {
    const auto* const answered = std::get_if<ZnodeAnswered>(&event);
    if (answered != nullptr) lost.push_back(answered->tag);
    return answered != nullptr;
  });
  for (const ZnodeAsk& ask : std::exchange(node.requests, {})) {
    if (served > 0) {
      --served;
      static_cast<void>(tree_.apply(node.session, ask.request));
    }
    lost.push_back(ask.tag);
  }
  for (const ZnodeTag tag : lost)
    node.inbox.emplace_back(ZnodeAnswered{.tag = tag, .error = ErrorCode::connection_loss, .response = {}});
}

// ---- what is on its way ----

void ClusterModel::take(ModelNode& node, Effects effects) {
  for (ZnodeAsk& ask : effects.znodes) node.requests.push_back(std::move(ask));
  for (const BrokerGone& gone : effects.gone) node.channels.erase({gone.broker, gone.broker_epoch});
  for (ControlRequest& request : effects.controls) {
    sent.emplace_back(node.id, request);
    node.channels[{request.broker, request.broker_epoch}].push_back(std::move(request));
  }
  for (Answer& answer : effects.answers) {
    const AskTag tag = answer.tag;
    EXPECT_TRUE(answers.emplace(tag, std::move(answer)).second) << "answered twice";
  }
  for (const PhaseReached& phase : effects.phases) phases.emplace_back(node.id, phase);
}

bool ClusterModel::serve(ModelNode& node) {
  if (node.requests.empty() || node.session_over) return false;
  const ZnodeAsk ask = std::move(node.requests.front());
  node.requests.pop_front();
  auto [error, response] = tree_.apply(node.session, ask.request);
  node.inbox.emplace_back(ZnodeAnswered{.tag = ask.tag, .error = error, .response = std::move(response)});
  return true;
}

bool ClusterModel::deliver(ModelNode& node) {
  if (node.inbox.empty()) return false;
  const auto event = std::move(node.inbox.front());
  node.inbox.pop_front();
  std::visit([&](const auto& each) { step(node, each); }, event);
  return true;
}

bool ClusterModel::deliver_control(ModelNode& sender, NodeId to, bool answer_lost) {
  ModelNode& receiver = node(to.value());
  const auto channel = sender.channels.find({to, receiver.broker.epoch});
  if (channel == sender.channels.end() || channel->second.empty() || !receiver.controller) return false;
  const ControlRequest request = channel->second.front();
  ControlResponse response = handle(receiver, request.broker_epoch, *request.body);
  if (answer_lost) return true;
  channel->second.pop_front();
  step(sender, BrokerAnswered{request.tag, std::move(response)});
  return true;
}

ControlResponse ClusterModel::handle(ModelNode& node, Zxid told_epoch, const ControlBody& body) {
  ModelBroker& broker = node.broker;
  const auto refusal = [&](const auto& request) {
    const auto known = controllers_.emplace(request.controller_epoch, request.controller_id);
    EXPECT_EQ(known.first->second, request.controller_id) << "two controllers in epoch " << request.controller_epoch;
    if (request.controller_epoch < broker.controller_epoch.value()) return protocol::ErrorCode::stale_controller_epoch;
    if (told_epoch < broker.epoch) return protocol::ErrorCode::stale_broker_epoch;
    broker.controller_epoch = ControllerEpoch{request.controller_epoch};
    return protocol::ErrorCode::none;
  };
  const auto roles = [&](const protocol::LeaderAndIsrRequest& request) -> ControlResponse {
    protocol::LeaderAndIsrResponse response;
    response.error_code = protocol::to_wire(refusal(request));
    if (response.error_code != 0) return response;
    for (const auto& topic : request.topic_states) {
      auto& results = response.topics.emplace_back();
      results.topic_id = topic.topic_id;
      for (const auto& told : topic.partition_states) {
        const PartitionName name{topic.topic_name, PartitionIndex{told.partition_index}};
        const auto error = broker.broken.contains(name) ? protocol::ErrorCode::kafka_storage_error : protocol::ErrorCode::none;
        results.partition_errors.push_back({{}, told.partition_index, protocol::to_wire(error)});
        ToldState& state = broker.roles[name];
        const ToldState next{NodeId{told.leader}, LeaderEpoch{told.leader_epoch}, told.partition_epoch, nodes_of(told.isr)};
        if (std::pair{next.leader_epoch, next.partition_epoch} > std::pair{state.leader_epoch, state.partition_epoch})
          state = next;
      }
    }
    return response;
  };
  const auto metadata = [&](const protocol::UpdateMetadataRequest& request) -> ControlResponse {
    protocol::UpdateMetadataResponse response{.error_code = protocol::to_wire(refusal(request))};
    if (response.error_code != 0) return response;
    broker.live.clear();
    if (MetadataScope{request.type} == MetadataScope::everything) broker.metadata.clear();
    for (const auto& live : request.live_brokers) broker.live.emplace(live.id);
    for (const auto& topic : request.topic_states) {
      for (const auto& told : topic.partition_states) {
        const PartitionName name{topic.topic_name, PartitionIndex{told.partition_index}};
        if (NodeId{told.leader} == leader_during_delete) {
          broker.metadata.erase(name);
        } else {
          broker.metadata[name] = {NodeId{told.leader}, LeaderEpoch{told.leader_epoch}, told.zk_version, nodes_of(told.isr)};
          if (!has(nodes_of(told.replicas), node.id)) broker.roles.erase(name);  // any more
        }
      }
    }
    return response;
  };
  const auto stop = [&](const protocol::StopReplicaRequest& request) -> ControlResponse {
    protocol::StopReplicaResponse response;
    response.error_code = protocol::to_wire(refusal(request));
    for (const auto& topic : request.topic_states) {
      for (const auto& told : topic.partition_states) {
        response.partition_errors.push_back({topic.topic_name, told.partition_index, response.error_code});
        if (response.error_code == 0) broker.roles.erase({topic.topic_name, PartitionIndex{told.partition_index}});
      }
    }
    return response;
  };
  return std::visit(Overloaded{roles, metadata, stop}, body);
}

void ClusterModel::settle() {
  for (int rounds = 0; rounds < 1'000'000; ++rounds) {
    bool busy = false;
    for (ModelNode& node : nodes_) {
      busy |= serve(node);
      busy |= deliver(node);
      for (const ModelNode& other : nodes_) busy |= deliver_control(node, other.id);
    }
    if (!busy) return;
  }
  FAIL() << "it never comes to rest";
}

// ---- people, and brokers that want something ----

void ClusterModel::create_topic(const std::string& name, std::vector<Nodes> replicas) {
  const Uuid id{0x1000, tree_.size() + static_cast<std::uint64_t>(next_ask_.value() << 32)};
  tree_.create(topic_path(name), encode_topic(assignment_of(std::move(replicas), id)));
  ++next_ask_;
}

bool ClusterModel::write_isr(ModelNode& leader, const PartitionName& partition, Nodes in_sync) {
  const ToldState& told = leader.broker.roles.at(partition);
  const auto stands = state(partition.topic, partition.partition.value());
  if (!stands || stands->partition_epoch != told.partition_epoch) return false;
  LeaderAndIsr next = *stands;
  next.in_sync = std::move(in_sync);
  leader_writes_ = true;
  tree_.put(state_path(partition.topic, partition.partition), encode_state(next));
  leader_writes_ = false;
  tree_.create(child_path(isr_changes_path, "isr_change_"), encode_partitions({&partition, 1}),
               CreateMode::persistent_sequential);
  return true;
}

// ---- what must come true ----

void ClusterModel::expect_converged() {
  ASSERT_NE(active(), nullptr) << "nobody is the controller";
  for (const ModelNode& node : nodes_) {
    if (!node.controller) continue;
    EXPECT_EQ(node.controller->is_active(), &node == active()) << node.id.value();
    EXPECT_EQ(node.controller->seen_controller(), active()->id);
    expect_told(node);
  }
  for (const std::string& topic : tree_.find(std::string{topics_path})->children) {
    const auto assignment = decode_topic(*tree_.find(topic_path(topic))->data);
    for (std::size_t i = 0; i < assignment->partitions.size(); ++i) {
      const auto stands = state(topic, static_cast<std::int32_t>(i));
      const auto is_live = [this](NodeId id) { return tree_.find(broker_path(id)) != nullptr; };
      const auto& [replicas, adding, removing] = assignment->partitions[i];
      if (stands && !(adding.empty() && removing.empty())) {
        const auto staying = reassigned(replicas, removing, stands->in_sync);
        EXPECT_FALSE(staying && std::ranges::any_of(*staying, is_live)) << topic << '/' << i << " could be done with moving";
      }
      if (!stands) {
        EXPECT_TRUE(std::ranges::none_of(replicas, is_live)) << topic << '/' << i << " is still new";
      } else if (std::ranges::any_of(stands->in_sync, is_live)) {
        EXPECT_TRUE(is_live(stands->leader)) << topic << '/' << i << " has no leader, though somebody could";
      }
    }
  }
  for (const std::string& mark : tree_.find(std::string{delete_topics_path})->children) {
    ADD_FAILURE() << mark << " is still to be deleted";
  }
  EXPECT_TRUE(tree_.find(std::string{isr_changes_path})->children.empty());
}

// A live broker knows all that the znodes say, and nothing else; its replicas have the roles that stand there.
void ClusterModel::expect_told(const ModelNode& node) {
  std::size_t known = 0;
  for (const std::string& topic : tree_.find(std::string{topics_path})->children) {
    const auto assignment = decode_topic(*tree_.find(topic_path(topic))->data);
    for (std::size_t i = 0; i < assignment->partitions.size(); ++i) {
      const PartitionName name{topic, PartitionIndex{static_cast<std::int32_t>(i)}};
      const auto stands = state(topic, name.partition.value());
      if (!stands) continue;
      ++known;
      const ToldState right{stands->leader, stands->leader_epoch, stands->partition_epoch, stands->in_sync};
      const auto told = node.broker.metadata.find(name);
      ASSERT_NE(told, node.broker.metadata.end()) << "broker " << node.id.value() << " does not know " << topic << '/' << i;
      EXPECT_EQ(told->second, right) << "broker " << node.id.value() << " is behind on " << topic << '/' << i;
      const auto role = node.broker.roles.find(name);
      if (!has(assignment->partitions[i].replicas, node.id)) {
        EXPECT_EQ(role, node.broker.roles.end()) << "broker " << node.id.value() << " has kept " << topic << '/' << i;
        continue;
      }
      ASSERT_NE(role, node.broker.roles.end()) << "broker " << node.id.value() << " has no role in " << topic << '/' << i;
      EXPECT_EQ(role->second.leader, right.leader)
          << "broker " << node.id.value() << " follows somebody else in " << topic << '/' << i;
      EXPECT_EQ(role->second.leader_epoch, right.leader_epoch) << "broker " << node.id.value() << " in " << topic << "/" << i;
    }
  }
  EXPECT_EQ(node.broker.metadata.size(), known) << "broker " << node.id.value() << " knows what is gone";
  EXPECT_EQ(node.broker.live.size(), tree_.find(std::string{broker_ids_path})->children.size());
}

}  // namespace squall::zookeeper::testing
