#include "broker/zookeeper/controller/control_batch.h"

#include <algorithm>
#include <utility>

namespace squall::zookeeper {
namespace {

std::vector<std::int32_t> ids_of(const Nodes& nodes) {
  std::vector<std::int32_t> ids;
  ids.reserve(nodes.size());
  for (const NodeId node : nodes) ids.push_back(node.value());
  return ids;
}

// The entry of `ref`'s topic in a list that is filled in the order of the topics.
template <class TopicState>
TopicState& entry_of(std::vector<TopicState>& topics, const Topic& topic) {
  if (topics.empty() || topics.back().topic_name != topic.name) topics.emplace_back().topic_name = topic.name;
  return topics.back();
}

protocol::LeaderAndIsrRequest leader_and_isr(const Cluster& cluster, const ControlSender& sender,
                                             const std::map<PartitionRef, bool>& partitions) {
  protocol::LeaderAndIsrRequest request;
  request.controller_id = sender.controller.value();
  request.is_kraft_controller = sender.of_quorum;
  request.controller_epoch = sender.epoch.value();
  std::set<NodeId> leaders;
  for (const auto& [ref, is_new] : partitions) {
    const Topic* const topic = cluster.find(ref.topic);
    const Partition* const partition = cluster.find(ref);
    // A replica that is to go would come back.
    if (partition == nullptr || !partition->state || topic->deletion) continue;
    const LeaderAndIsr& state = *partition->state;
    auto& entry = entry_of(request.topic_states, *topic);
    entry.topic_id = topic->id;
    entry.partition_states.push_back({.topic_name = {},
                                      .partition_index = ref.partition.value(),
                                      .controller_epoch = state.controller_epoch.value(),
                                      .leader = state.leader.value(),
                                      .leader_epoch = state.leader_epoch.value(),
                                      .isr = ids_of(state.in_sync),
                                      .partition_epoch = state.partition_epoch,
                                      .replicas = ids_of(partition->assignment.replicas),
                                      .adding_replicas = ids_of(partition->assignment.adding),
                                      .removing_replicas = ids_of(partition->assignment.removing),
                                      .is_new = is_new,
                                      .leader_recovery_state = static_cast<std::int8_t>(state.recovery)});
    leaders.insert(state.leader);
  }
  for (const NodeId leader : leaders) {
    const auto broker = cluster.brokers.find(leader);
    if (broker == cluster.brokers.end()) continue;
    const auto& endpoints = broker->second.registration.endpoints;
    const auto endpoint = std::ranges::find(endpoints, sender.listener, &Endpoint::listener);
    if (endpoint != endpoints.end()) request.live_leaders.push_back({leader.value(), endpoint->host, endpoint->port});
  }
  return request;
}

protocol::StopReplicaRequest stop_replica(const Cluster& cluster, const ControlSender& sender,
                                          const std::map<PartitionRef, bool>& partitions) {
  protocol::StopReplicaRequest request;
  request.controller_id = sender.controller.value();
  request.is_kraft_controller = sender.of_quorum;
  request.controller_epoch = sender.epoch.value();
  for (const auto& [ref, remove] : partitions) {
    const Topic* const topic = cluster.find(ref.topic);
    const Partition* const partition = cluster.find(ref);
    if (partition == nullptr) continue;
    LeaderEpoch epoch = partition->state ? partition->state->leader_epoch : no_epoch;
    if (topic->deletion) epoch = epoch_during_delete;
    entry_of(request.topic_states, *topic).partition_states.push_back({ref.partition.value(), epoch.value(), remove});
  }
  return request;
}

template <class Body>
std::shared_ptr<ControlBody> shared(Body body) {
  return std::make_shared<ControlBody>(std::move(body));
}

}  // namespace

void ControlBatch::tell(PartitionRef partition, const Nodes& replicas, bool is_new) {
  for (const NodeId replica : replicas) roles_[replica][partition] |= is_new;
  publish(partition);
}

void ControlBatch::stop(PartitionRef partition, NodeId replica, bool remove) { stopped_[replica][partition] |= remove; }

std::vector<ControlRequest> ControlBatch::take(const Cluster& cluster, const ControlSender& sender) {
  ControlBatch batch = std::exchange(*this, {});
  std::vector<ControlRequest> requests;
  const auto send = [&](NodeId to, const std::shared_ptr<ControlBody>& body) {
    requests.push_back({.tag = {}, .broker = to, .broker_epoch = cluster.brokers.at(to).epoch, .body = body});
  };
  const auto send_all = [&](const std::vector<PartitionRef>& partitions, MetadataScope scope) {
    const auto body = shared(update_metadata(cluster, sender, partitions, scope));
    for (const auto& [broker, _] : cluster.brokers) send(broker, body);
  };
  // What a broker knows of a topic, clients take for all of it: so it hears of all new partitions before its roles in some.
  std::set<PartitionRef> fresh;
  for (const auto& [broker, partitions] : batch.roles_) {
    for (const auto& [ref, is_new] : partitions) {
      if (is_new) fresh.insert(ref);
    }
  }
  if (!fresh.empty()) {
    const std::vector<PartitionRef> announced{fresh.begin(), fresh.end()};
    Nodes live;
    for (const auto& [broker, _] : cluster.brokers) live.push_back(broker);
    requests = recovering_leader_requests(cluster, sender, announced, live);
    send_all(announced, MetadataScope::changes);
  }
  for (const NodeId broker : batch.complete_) batch.roles_.try_emplace(broker);
  for (const auto& [broker, partitions] : batch.roles_) {
    if (!cluster.is_live(broker)) continue;
    auto request = leader_and_isr(cluster, sender, partitions);
    const bool complete = batch.complete_.contains(broker);
    if (complete) request.type = static_cast<std::int8_t>(MetadataScope::everything);
    if (complete || !request.topic_states.empty()) send(broker, shared(std::move(request)));
  }
  if (batch.scope_ == MetadataScope::changes) {
    std::erase_if(batch.published_, [&](PartitionRef ref) { return fresh.contains(ref); });
  }
  if (batch.brokers_changed_ || !batch.published_.empty() || batch.scope_ == MetadataScope::everything) {
    std::ranges::sort(batch.published_);
    const auto repeated = std::ranges::unique(batch.published_);
    batch.published_.erase(repeated.begin(), repeated.end());
    send_all(batch.published_, batch.scope_);
  }
  for (const auto& [broker, partitions] : batch.stopped_) {
    if (cluster.is_live(broker)) send(broker, shared(stop_replica(cluster, sender, partitions)));
  }
  return requests;
}

std::vector<ControlRequest> recovering_leader_requests(const Cluster& cluster, const ControlSender& sender,
                                                       const std::vector<PartitionRef>& partitions, const Nodes& brokers) {
  std::map<NodeId, std::map<PartitionRef, bool>> roles;
  for (const PartitionRef ref : partitions) {
    const Partition* const partition = cluster.find(ref);
    if (partition == nullptr || !partition->state || partition->state->recovery != LeaderRecovery::recovering) continue;
    if (has(brokers, partition->state->leader)) roles[partition->state->leader].emplace(ref, false);
  }
  std::vector<ControlRequest> requests;
  for (const auto& [leader, led] : roles) {
    auto request = leader_and_isr(cluster, sender, led);
    if (request.topic_states.empty()) continue;
    requests.push_back(
        {.tag = {}, .broker = leader, .broker_epoch = cluster.brokers.at(leader).epoch, .body = shared(std::move(request))});
  }
  return requests;
}

protocol::UpdateMetadataRequest update_metadata(const Cluster& cluster, const ControlSender& sender,
                                                const std::vector<PartitionRef>& partitions, MetadataScope scope) {
  protocol::UpdateMetadataRequest request;
  request.type = static_cast<std::int8_t>(scope);
  request.controller_id = sender.controller.value();
  request.is_kraft_controller = sender.of_quorum;
  request.controller_epoch = sender.epoch.value();
  for (const PartitionRef ref : partitions) {
    const Topic* const topic = cluster.find(ref.topic);
    const Partition* const partition = cluster.find(ref);
    if (partition == nullptr || !partition->state) continue;
    const LeaderAndIsr& state = *partition->state;
    Nodes offline;
    for (const NodeId replica : partition->assignment.replicas) {
      if (!cluster.is_online(replica, ref)) offline.push_back(replica);
    }
    auto& entry = entry_of(request.topic_states, *topic);
    entry.topic_id = topic->id;
    entry.partition_states.push_back({.topic_name = {},
                                      .partition_index = ref.partition.value(),
                                      .controller_epoch = state.controller_epoch.value(),
                                      .leader = (topic->deletion ? leader_during_delete : state.leader).value(),
                                      .leader_epoch = topic->deletion ? 0 : state.leader_epoch.value(),
                                      .isr = ids_of(state.in_sync),
                                      .zk_version = state.partition_epoch,
                                      .replicas = ids_of(partition->assignment.replicas),
                                      .offline_replicas = ids_of(offline)});
  }
  for (const auto& [id, broker] : cluster.brokers) {
    auto& entry = request.live_brokers.emplace_back();
    entry.id = id.value();
    entry.rack = broker.registration.rack;
    for (const Endpoint& endpoint : broker.registration.endpoints) {
      entry.endpoints.push_back({endpoint.port, endpoint.host, endpoint.listener, endpoint.security_protocol});
    }
  }
  return request;
}

}  // namespace squall::zookeeper
