// What the znodes say, read when the quorum takes over, and made into records for the metadata log.
#include <algorithm>
#include <utility>

#include "broker/zk_mode/migration/migration.h"
#include "broker/zookeeper/controller/elections.h"

namespace squall::broker {
namespace {

using zookeeper::ZnodeRequest;
using zookeeper::ZnodeResponse;
using ZnodeError = zookeeper::ErrorCode;

std::vector<std::int32_t> ids_of(const zookeeper::Nodes& nodes) {
  std::vector<std::int32_t> ids;
  for (const NodeId node : nodes) ids.push_back(node.value());
  return ids;
}

protocol::PartitionRecord record_of(Uuid topic, std::int32_t index, const zookeeper::Partition& partition) {
  protocol::PartitionRecord record;
  record.topic_id = topic;
  record.partition_id = index;
  record.replicas = ids_of(partition.assignment.replicas);
  record.adding_replicas = ids_of(partition.assignment.adding);
  record.removing_replicas = ids_of(partition.assignment.removing);
  record.leader = no_node.value();
  record.leader_epoch = 0;
  record.isr = record.replicas;  // of one that nobody has led yet: each has all of nothing
  if (!partition.state) return record;
  record.isr = ids_of(partition.state->in_sync);
  record.leader = partition.state->leader.value();
  record.leader_epoch = partition.state->leader_epoch.value();
  record.partition_epoch = partition.state->partition_epoch;
  record.leader_recovery_state = static_cast<std::int8_t>(partition.state->recovery);
  return record;
}

// As in the takeover of a ZooKeeper-mode controller, a broker that restarted after the state was written leaves the ISR. The
// quorum may not know of the restart yet, or may have registered it before it had any partitions.
zookeeper::Partition without_restarted_brokers(const zookeeper::Cluster& cluster, zookeeper::PartitionRef ref) {
  zookeeper::Partition partition = *cluster.find(ref);
  if (!partition.state) return partition;
  const zookeeper::Nodes restarted = cluster.returned_since_written(partition);
  if (auto next = zookeeper::replace(cluster, ref, partition.assignment, *partition.state, restarted)) {
    ++next->partition_epoch;
    partition.state = std::move(next);
  }
  return partition;
}

void add_config_records(raft::ConfigResource resource, const std::string& name, const zookeeper::ConfigMap& config,
                        raft::Records& records) {
  for (const auto& [key, value] : config) {
    protocol::ConfigRecord set;
    set.resource_type = static_cast<std::int8_t>(resource);
    set.resource_name = name;
    set.name = key;
    set.value = value;
    records.emplace_back(std::move(set));
  }
}

}  // namespace

void Migration::read_znodes() {
  list(zookeeper::topics_path, false, [this](Names names) { read_topics(std::move(names)); });
  work_.then([this] {
    read_states(cluster_.partitions_where([](zookeeper::PartitionRef, const zookeeper::Partition&) { return true; }));
  });
  // An interrupted creation or deletion leaves settings without a topic, which `mirror` removes.
  list(zookeeper::topic_configs_path, false, [this](const Names& names) {
    for (const std::string& name : names) configs_.try_emplace(name);
  });
  list(zookeeper::broker_configs_path, false, [this](const Names& entities) {
    for (const std::string& entity : entities) read_broker_config(entity);
  });
  list(zookeeper::delete_topics_path, false, [this](Names names) { deleted_ = {names.begin(), names.end()}; });
  ask(zookeeper::GetDataRequest{.path = std::string{zookeeper::producer_ids_path}}, [this](ZnodeError, ZnodeResponse& answer) {
    const auto* const znode = std::get_if<zookeeper::GetDataResponse>(&answer);
    const auto block = znode == nullptr ? std::nullopt : zookeeper::decode_producer_ids(znode->data.value_or(ByteBuffer{}));
    next_producer_id_ = block ? block->last + 1 : 0;
  });
  read_brokers();
  work_.then([this] {
    cluster_.brokers = brokers_;
    read_ = true;
    all_ = true;
  });
}

void Migration::read_topics(Names names) {
  const auto topics = std::make_shared<const Names>(std::move(names));
  const auto data_of = [](ZnodeResponse& response) -> std::optional<ByteBuffer> {
    auto* const znode = std::get_if<zookeeper::GetDataResponse>(&response);
    if (znode == nullptr) return std::nullopt;
    return std::move(znode->data).value_or(ByteBuffer{});
  };
  work_.ask({.count = topics->size(),
             .request = [topics](std::size_t i) -> ZnodeRequest {
               return zookeeper::GetDataRequest{.path = zookeeper::topic_path((*topics)[i])};
             },
             .answer =
                 [this, topics, data_of](std::size_t i, ZnodeError, ZnodeResponse& response) {
                   const auto data = data_of(response);
                   auto topic = data ? zookeeper::decode_topic(*data) : std::nullopt;
                   if (topic) cluster_.add((*topics)[i], std::move(*topic));
                 }});
  work_.ask({.count = topics->size(),
             .request = [topics](std::size_t i) -> ZnodeRequest {
               return zookeeper::GetDataRequest{.path = zookeeper::child_path(zookeeper::topic_configs_path, (*topics)[i])};
             },
             .answer =
                 [this, topics, data_of](std::size_t i, ZnodeError, ZnodeResponse& response) {
                   const auto data = data_of(response);
                   auto config = data ? zookeeper::decode_config(*data) : std::nullopt;
                   if (config) configs_.insert_or_assign((*topics)[i], std::move(*config));
                 }});
}

void Migration::read_broker_config(const std::string& entity) {
  const std::string name = entity == zookeeper::default_entity ? "" : entity;
  ask(zookeeper::GetDataRequest{.path = zookeeper::child_path(zookeeper::broker_configs_path, entity)},
      [this, name](ZnodeError, ZnodeResponse& answer) {
        const auto* const znode = std::get_if<zookeeper::GetDataResponse>(&answer);
        auto config = znode == nullptr ? std::nullopt : zookeeper::decode_config(znode->data.value_or(ByteBuffer{}));
        if (config) broker_configs_[name] = std::move(*config);
      });
}

void Migration::read_states(std::vector<zookeeper::PartitionRef> partitions) {
  const auto refs = std::make_shared<const std::vector<zookeeper::PartitionRef>>(std::move(partitions));
  const auto path = [this, refs](std::size_t i) -> ZnodeRequest {
    const zookeeper::PartitionRef ref = (*refs)[i];
    return zookeeper::GetDataRequest{.path = zookeeper::state_path(cluster_.find(ref.topic)->name, ref.partition)};
  };
  const auto read = [this, refs](std::size_t i, ZnodeError, ZnodeResponse& response) {
    const auto* const znode = std::get_if<zookeeper::GetDataResponse>(&response);
    zookeeper::Partition& partition = *cluster_.find((*refs)[i]);
    partition.state.reset();
    if (znode != nullptr) {
      auto stored =
          zookeeper::decode_stored_state(znode->data.value_or(ByteBuffer{}), znode->stat.version, znode->stat.modified_zxid);
      partition.state = std::move(stored.state);
      partition.written = stored.registrations_seen;
    }
  };
  work_.ask({.count = refs->size(), .request = path, .answer = read});
}

// Topics that are to be deleted are left out: then the log has no such topic, and their znodes and replicas go.
raft::Records Migration::records() const {
  raft::Records records;
  for (const auto& [name, number] : cluster_.topics()) {
    if (deleted_.contains(name)) continue;
    const zookeeper::Topic& topic = *cluster_.find(number);
    records.emplace_back(protocol::TopicRecord{name, topic.id});
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto index = static_cast<std::int32_t>(i);
      records.emplace_back(record_of(topic.id, index, without_restarted_brokers(cluster_, {number, PartitionIndex{index}})));
    }
    const auto config = configs_.find(name);
    if (config != configs_.end()) add_config_records(raft::ConfigResource::topic, name, config->second, records);
  }
  for (const auto& [name, config] : broker_configs_) add_config_records(raft::ConfigResource::broker, name, config, records);
  // Even if none was ever given out: by this every later controller knows that the copy was made.
  protocol::ProducerIdsRecord producers;
  producers.broker_id = no_node.value();
  producers.next_producer_id = std::max(next_producer_id_, raft::producer_id_block);
  records.emplace_back(producers);
  return records;
}

}  // namespace squall::broker
