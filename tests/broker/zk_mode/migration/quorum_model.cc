#include "tests/broker/zk_mode/migration/quorum_model.h"

#include <algorithm>
#include <set>

#include "broker/zookeeper/controller/znodes.h"

namespace squall::broker {
namespace {

using zookeeper::SessionId;

raft::ControllerSettings migrating_settings() {
  raft::ControllerSettings settings = raft::test_settings();
  settings.migrates = true;
  return settings;
}

constexpr SessionId brokers_session{7};

}  // namespace

QuorumModel::QuorumModel(std::int32_t count, std::int32_t brokers) : quorum{raft::plain_features, migrating_settings()} {
  tree.on_watch = [this](SessionId session, const zookeeper::WatchFired& event) {
    for (const auto& node : nodes) {
      if (node->session == session) node->inbox.emplace_back(event);
    }
  };
  for (const std::string_view path : zookeeper::persistent_paths()) tree.create(std::string{path}, std::nullopt);
  tree.create(std::string{zookeeper::controller_epoch_path}, zookeeper::encode_controller_epoch(zookeeper::ControllerEpoch{4}));
  tree.create(std::string{zookeeper::controller_path}, zookeeper::encode_controller(NodeId{0}, WallTime{}),
              zookeeper::CreateMode::ephemeral, brokers_session);
  for (std::int32_t id = 0; id < brokers; ++id) {
    zookeeper::BrokerRegistration registration;
    registration.endpoints.push_back({"PLAINTEXT", "b", 9092, 0});
    tree.create(zookeeper::broker_path(NodeId{id}), zookeeper::encode_broker(registration, WallTime{}),
                zookeeper::CreateMode::ephemeral, brokers_session);
  }
  for (std::int32_t id = 0; id < count; ++id) {
    MigrationSettings settings{.node_id = NodeId{3000 + id}};
    settings.in_flight_max = 3;
    nodes.push_back(std::make_unique<Node>(settings));
    open_session(*nodes.back());
  }
}

void QuorumModel::create_znode_topic(const std::string& name, const std::vector<zookeeper::Nodes>& replicas) {
  zookeeper::TopicAssignment topic{.id = Uuid{77, ++znode_topics_}, .partitions = {}};
  for (const zookeeper::Nodes& nodes_of_one : replicas)
    topic.partitions.push_back({.replicas = nodes_of_one, .adding = {}, .removing = {}});
  tree.create(zookeeper::topic_path(name), zookeeper::encode_topic(topic));
  tree.create(zookeeper::child_path(zookeeper::topic_configs_path, name),
              zookeeper::encode_config({{"cleanup.policy", "delete"}}));
  tree.create(zookeeper::partitions_path(name), std::nullopt);
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    const PartitionIndex index{static_cast<std::int32_t>(i)};
    const zookeeper::LeaderAndIsr first{.leader = replicas[i].front(), .in_sync = replicas[i]};
    tree.create(zookeeper::partition_path(name, index), std::nullopt);
    tree.create(zookeeper::state_path(name, index), zookeeper::encode_state(first));
  }
}

void QuorumModel::register_in_quorum(std::int32_t brokers) {
  for (std::int32_t id = 0; id < brokers; ++id) {
    register_incarnation(id, Uuid{1000, static_cast<std::uint64_t>(id)});
    quorum.heartbeat(id);
  }
}

void QuorumModel::register_incarnation(std::int32_t id, Uuid incarnation) {
  protocol::BrokerRegistrationRequest request;
  request.broker_id = id;
  request.cluster_id = raft::test_cluster;
  request.incarnation_id = incarnation;
  request.is_migrating_zk_broker = true;
  request.listeners.push_back({.name = "PLAINTEXT", .host = "b", .port = 9092, .security_protocol = 0});
  for (const auto& [name, levels] : raft::test_features()) request.features.push_back({name, levels.min, levels.max});
  request.log_dirs = {Uuid{500, static_cast<std::uint64_t>(id)}};
  EXPECT_EQ(quorum.submit(request).error_code, 0);
}

void QuorumModel::replace_broker_znode(std::int32_t id, Uuid incarnation) {
  zookeeper::BrokerRegistration registration;
  registration.endpoints.push_back({"PLAINTEXT", "b", 9092, 0});
  registration.incarnation = incarnation;
  const std::string path = zookeeper::broker_path(NodeId{id});
  tree.remove(path);
  tree.create(path, zookeeper::encode_broker(registration, WallTime{}), zookeeper::CreateMode::ephemeral, brokers_session);
}

void QuorumModel::elect(Node& node) {
  leader_ = &node;
  ++epoch_;
  take(node, node.core.step(now_, QuorumLed{epoch_, quorum.controller.image()->end_offset}));
  publish(node);
}

void QuorumModel::open_session(Node& node) {
  if (node.session != zookeeper::no_session) {
    tree.expire(node.session);
    node.requests.clear();
    node.inbox.clear();
    take(node, node.core.step(now_, zookeeper::SessionExpired{}));
  }
  node.session = next_session_;
  ++next_session_;
  take(node, node.core.step(now_, zookeeper::SessionEstablished{node.session, WallTime{}}));
}

void QuorumModel::publish(Node& node) {
  const auto image = quorum.controller.committed_image();
  ImagePublished event{.image = image, .topics = {}, .brokers = !(image->brokers == node.seen->brokers)};
  std::set<std::string> names;
  for (const auto* const one : {image.get(), node.seen.get()}) {
    for (const auto& [name, topic] : one->topics) names.insert(name);
  }
  for (const std::string& name : names) {
    const bool same = image->find(name) == node.seen->find(name) && image->config_of(raft::ConfigResource::topic, name) ==
                                                                        node.seen->config_of(raft::ConfigResource::topic, name);
    if (!same) event.topics.push_back(name);
  }
  node.seen = image;
  take(node, node.core.step(now_, std::move(event)));
}

void QuorumModel::take(Node& node, MigrationEffects effects) {
  for (const MigrationPhase& phase : effects.phases) {
    phases.emplace_back(phase.name);
    if (!phase.why.empty()) why = phase.why;
  }
  for (zookeeper::ZnodeAsk& ask : effects.znodes) node.requests.push_back(std::move(ask));
  for (zookeeper::ControlRequest& request : effects.controls) told.push_back(std::move(request));
  if (!effects.copy) return;
  std::string refused;
  if (leader_ == &node) refused = quorum.submit(raft::MigrationRequest{std::move(*effects.copy)}).error_message;
  take(node, node.core.step(now_, MetadataCopied{refused}));
}

bool QuorumModel::serve(Node& node) {
  if (node.requests.empty()) return false;
  const zookeeper::ZnodeAsk ask = std::move(node.requests.front());
  node.requests.pop_front();
  ++served;
  auto [error, response] = tree.apply(node.session, ask.request);
  node.inbox.emplace_back(zookeeper::ZnodeAnswered{ask.tag, error, std::move(response)});
  return true;
}

bool QuorumModel::deliver(Node& node) {
  if (node.inbox.empty()) return false;
  auto event = std::move(node.inbox.front());
  node.inbox.pop_front();
  std::visit([&](auto& one) { take(node, node.core.step(now_, std::move(one))); }, event);
  return true;
}

void QuorumModel::lose_connection(Node& node, std::size_t served) {
  std::vector<zookeeper::ZnodeTag> lost;
  for (; !node.requests.empty(); node.requests.pop_front()) {
    lost.push_back(node.requests.front().tag);
    if (served == 0) continue;
    --served;
    static_cast<void>(tree.apply(node.session, node.requests.front().request));
  }
  for (const zookeeper::ZnodeTag tag : lost) {
    node.inbox.emplace_back(zookeeper::ZnodeAnswered{tag, zookeeper::ErrorCode::connection_loss, {}});
  }
}

// What waits for the next image gets it, even if that says nothing new.
void QuorumModel::settle() {
  constexpr int images = 5;
  for (int i = 0; i < images; ++i) {
    for (const auto& node : nodes) publish(*node);
    bool moved = true;
    while (moved) {
      moved = false;
      for (const auto& node : nodes) {
        const bool served = serve(*node);
        moved = deliver(*node) || served || moved;
      }
    }
  }
}

std::optional<zookeeper::LeaderAndIsr> QuorumModel::state(const std::string& topic, std::int32_t partition) const {
  const auto* const znode = tree.find(zookeeper::state_path(topic, PartitionIndex{partition}));
  return znode == nullptr ? std::nullopt : zookeeper::decode_state(znode->data.value_or(ByteBuffer{}), znode->stat.version);
}

void QuorumModel::expect_mirrored() const {
  const raft::MetadataImage& image = *quorum.controller.committed_image();
  const auto* const topics = tree.find(std::string{zookeeper::topics_path});
  ASSERT_EQ(topics->children.size(), image.topics.size());
  const auto* const ids = tree.find(std::string{zookeeper::producer_ids_path});
  ASSERT_NE(ids, nullptr);
  const auto block = zookeeper::decode_producer_ids(ids->data.value_or(ByteBuffer{}));
  ASSERT_TRUE(block);
  EXPECT_EQ(block->last + 1, image.next_producer_id);
  for (const auto& [name, topic] : image.topics) {
    const auto* const znode = tree.find(zookeeper::topic_path(name));
    ASSERT_NE(znode, nullptr) << name;
    const auto assignment = zookeeper::decode_topic(znode->data.value_or(ByteBuffer{}));
    ASSERT_TRUE(assignment) << name;
    EXPECT_EQ(assignment->id, topic->id) << name;
    ASSERT_EQ(assignment->partitions.size(), topic->partitions.size()) << name;
    const auto* const config = tree.find(zookeeper::child_path(zookeeper::topic_configs_path, name));
    ASSERT_NE(config, nullptr) << name;
    EXPECT_EQ(zookeeper::decode_config(config->data.value_or(ByteBuffer{})),
              image.config_of(raft::ConfigResource::topic, name));
    for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
      const raft::PartitionImage& wanted = topic->partitions[i];
      const auto stands = state(name, static_cast<std::int32_t>(i));
      ASSERT_TRUE(stands) << name << '-' << i;
      EXPECT_EQ(stands->leader, wanted.leader) << name << '-' << i;
      EXPECT_EQ(stands->leader_epoch, wanted.leader_epoch) << name << '-' << i;
      EXPECT_EQ(stands->partition_epoch, wanted.partition_epoch) << name << '-' << i;
      EXPECT_TRUE(std::ranges::equal(stands->in_sync, wanted.in_sync_replicas)) << name << '-' << i;
    }
  }
}

}  // namespace squall::broker
