#include "sim/features/zookeeper/nodes/znode_controller_observer.h"

#include <algorithm>
#include <array>

#include "broker/zookeeper/controller/znodes.h"

namespace squall::scenarios {
namespace {

// The controller must act on every change of the children of these znodes.
constexpr std::array controller_watch_paths{zookeeper::broker_ids_path, zookeeper::topics_path, zookeeper::delete_topics_path,
                                            zookeeper::isr_changes_path, zookeeper::log_dir_events_path};

std::int64_t znode_broker_epoch(const zookeeper::Cluster& cluster, std::int32_t broker) {
  const auto found = cluster.brokers.find(NodeId{broker});
  return found == cluster.brokers.end() ? -1 : found->second.epoch.value();
}

// A deletion of an idle controller must wait for something that can still happen.
void check_deletion_can_finish(const Check& check, const zookeeper::Cluster& cluster, const zookeeper::Topic& topic) {
  if (!topic.deletion) return;
  bool is_finished = true;
  for (const auto& [replica, progress] : *topic.deletion) {
    is_finished = is_finished && progress == zookeeper::ReplicaDeletion::finished;
    check.expect(progress != zookeeper::ReplicaDeletion::asked || cluster.is_live(replica.second), "deletion_stuck",
                 {.topic = topic.name}, "the deletion of {} waits for a response of broker {}, which is gone", topic.name,
                 replica.second);
  }
  check.expect(!is_finished, "deletion_stuck", {.topic = topic.name}, "{} remains, although all its replicas are deleted",
               topic.name);
}

}  // namespace

void ZnodeControllerObserver::received(const zookeeper::WatchFired& event) {
  if (is_checked_() && std::ranges::count(controller_watch_paths, event.path) > 0) term_.unread_paths.insert(event.path);
}

void ZnodeControllerObserver::received(const zookeeper::AlterPartitionAsked& event) {
  if (is_checked_()) term_.isr_requests.insert_or_assign(event.tag, event.request);
}

void ZnodeControllerObserver::received(const zookeeper::ControlledShutdownAsked& event) {
  if (is_checked_()) term_.shutdown_requests.insert_or_assign(event.tag, event.request);
}

void ZnodeControllerObserver::stepped(const zookeeper::Cluster& cluster, const zookeeper::Effects& effects,
                                      zookeeper::ControllerActivity activity) {
  if (!is_checked_()) return;
  if (activity == zookeeper::ControllerActivity::standby) return reset();
  for (const zookeeper::ZnodeAsk& ask : effects.znodes) {
    if (const auto* list = std::get_if<zookeeper::GetChildrenRequest>(&ask.request); list != nullptr && list->watch) {
      term_.unread_paths.erase(list->path);
    }
    const auto* multi = std::get_if<zookeeper::MultiRequest>(&ask.request);
    if (multi == nullptr) continue;
    for (const zookeeper::MultiOperation& operation : multi->operations) {
      if (const auto* write = std::get_if<zookeeper::SetDataRequest>(&operation)) check_write(cluster, *write);
    }
  }
  for (const zookeeper::Answer& answer : effects.answers) check_response(cluster, answer);
  check_control_requests(effects);
  if (activity == zookeeper::ControllerActivity::idle) check_idle(cluster);
}

void ZnodeControllerObserver::check_write(const zookeeper::Cluster& cluster, const zookeeper::SetDataRequest& write) const {
  // The path of a partition's state is /brokers/topics/TOPIC/partitions/INDEX/state.
  constexpr std::string_view suffix = "/state";
  std::string_view path = write.path;
  if (!path.starts_with(zookeeper::topics_path) || !path.ends_with(suffix)) return;
  path.remove_prefix(zookeeper::topics_path.size() + 1);
  path.remove_suffix(std::min(suffix.size(), path.size()));
  const zookeeper::Topic* topic = cluster.find(path.substr(0, path.find('/')));
  const auto index = zookeeper::parse_number(path.substr(path.rfind('/') + 1));
  const auto after = zookeeper::decode_state(write.data.value_or(ByteBuffer{}), write.version);
  if (topic == nullptr || !index || !after) return;
  const zookeeper::PartitionRef key{topic->number, PartitionIndex{*index}};
  const zookeeper::Partition* partition = cluster.find(key);
  if (partition == nullptr || !partition->state) return;
  const zookeeper::LeaderAndIsr& before = *partition->state;
  for (const NodeId node : after->in_sync) {
    if (zookeeper::has(before.in_sync, node)) continue;
    partition_changes_.expect(cluster.is_live(node) && !cluster.brokers.at(node).shutting_down, "isr_member_gone",
                              {topic->name, *index},
                              "controller {} adds broker {} to the ISR of {}-{}, but that broker is gone or shutting down",
                              controller_, node, topic->name, *index);
  }
  partition_changes_.expect(after->leader == before.leader || after->leader == no_node || cluster.is_online(after->leader, key),
                            "offline_leader_elected", {topic->name, *index},
                            "controller {} elects broker {} for {}-{}, but that replica is offline or shutting down",
                            controller_, after->leader, topic->name, *index);
  // A leader learns of a change that it did not request only through a new leader epoch.
  controller_decisions_.expect(
      after->leader_epoch > before.leader_epoch || was_requested(topic->id, *index, *after), "unrequested_change",
      {topic->name, *index},
      "controller {} changes {}-{} without a new leader epoch, and without a current request from its leader", controller_,
      topic->name, *index);
}

bool ZnodeControllerObserver::was_requested(Uuid topic, std::int32_t index, const zookeeper::LeaderAndIsr& state) const {
  const auto matches = [&](const protocol::AlterPartitionRequest::PartitionData& partition) {
    return partition.partition_index == index && LeaderEpoch{partition.leader_epoch} == state.leader_epoch &&
           partition.partition_epoch == state.partition_epoch;
  };
  for (const auto& [tag, request] : term_.isr_requests) {
    if (NodeId{request.broker_id} != state.leader) continue;
    for (const auto& requested : request.topics) {
      if (requested.topic_id == topic && std::ranges::any_of(requested.partitions, matches)) return true;
    }
  }
  return false;
}

void ZnodeControllerObserver::check_response(const zookeeper::Cluster& cluster, const zookeeper::Answer& answer) {
  const bool accepted = std::visit([](const auto& response) { return response.error_code == 0; }, answer.response);
  const auto check_epoch = [&](const auto& entry, std::string_view api) {
    if (entry.empty() || !accepted) return;
    const auto& request = entry.mapped();
    const std::int64_t epoch = znode_broker_epoch(cluster, request.broker_id);
    // A restarted broker can request a controlled shutdown before the controller has read its new znode.
    controller_decisions_.expect(epoch >= 0 && request.broker_epoch >= epoch, "request_epoch", {.server = controller_},
                                 "controller {} accepted {} from broker {} with broker epoch {}, but that broker has epoch {}",
                                 controller_, api, request.broker_id, request.broker_epoch, epoch);
  };
  if (const auto* response = std::get_if<protocol::AlterPartitionResponse>(&answer.response)) check_epochs(cluster, *response);
  check_epoch(term_.isr_requests.extract(answer.tag), "AlterPartition");
  // A broker whose session has expired has no epoch to send.
  const auto shutdown = term_.shutdown_requests.extract(answer.tag);
  if (!shutdown.empty() && shutdown.mapped().broker_epoch != -1) check_epoch(shutdown, "ControlledShutdown");
}

void ZnodeControllerObserver::check_epochs(const zookeeper::Cluster& cluster,
                                           const protocol::AlterPartitionResponse& response) const {
  for (const auto& results : response.topics) {
    const zookeeper::Topic* topic = cluster.find(results.topic_id);
    if (topic == nullptr) continue;
    for (const auto& result : results.partitions) {
      const zookeeper::Partition* partition =
          cluster.find(zookeeper::PartitionRef{topic->number, PartitionIndex{result.partition_index}});
      if (result.error_code != 0 || partition == nullptr || !partition->state) continue;
      const zookeeper::LeaderAndIsr& state = *partition->state;
      controller_decisions_.expect(
          LeaderEpoch{result.leader_epoch} == state.leader_epoch && result.partition_epoch == state.partition_epoch,
          "response_epochs", {.topic = topic->name, .partition = result.partition_index, .server = controller_},
          "controller {} responds with leader epoch {} and partition epoch {} for {}-{}, which has {} and {}", controller_,
          result.leader_epoch, result.partition_epoch, topic->name, result.partition_index, state.leader_epoch,
          state.partition_epoch);
    }
  }
}

void ZnodeControllerObserver::check_control_requests(const zookeeper::Effects& effects) {
  if (!effects.phases.empty()) term_.epoch = effects.phases.back().epoch;
  for (const zookeeper::ControlRequest& request : effects.controls) {
    const std::int32_t epoch = std::visit([](const auto& body) { return body.controller_epoch; }, *request.body);
    server_messages_.expect(epoch == term_.epoch.value(), "controller_epoch", {.server = controller_},
                            "controller {} of epoch {} sends broker {} a request with epoch {}", controller_, term_.epoch,
                            request.broker, epoch);
  }
}

void ZnodeControllerObserver::check_idle(const zookeeper::Cluster& cluster) {
  for (const std::string& path : std::exchange(term_.unread_paths, {})) {
    controller_decisions_.expect(false, "unread_children", {.server = controller_},
                                 "controller {} is idle, but has not read the changed children of {}", controller_, path);
  }
  BrokerStates brokers;
  for (const auto& [id, broker] : cluster.brokers) brokers.emplace_back(id, broker.epoch, broker.offline.size());
  if (brokers == term_.brokers) return;
  term_.brokers = std::move(brokers);
  for (const auto& [name, number] : cluster.topics())
    check_deletion_can_finish(controller_decisions_, cluster, *cluster.find(number));
  const auto has_state = [](zookeeper::PartitionRef, const zookeeper::Partition& partition) {
    return partition.state.has_value();
  };
  for (const zookeeper::PartitionRef key : cluster.partitions_where(has_state)) {
    const zookeeper::LeaderAndIsr& state = *cluster.find(key)->state;
    const std::string& topic = cluster.find(key.topic)->name;
    partition_changes_.expect(state.leader == no_node || cluster.is_reachable(state.leader, key), "idle_offline_leader",
                              {topic, key.partition.value()},
                              "controller {} is idle, but broker {} leads {}-{} with an offline replica", controller_,
                              state.leader, topic, key.partition);
    for (const NodeId node : state.in_sync) {
      partition_changes_.expect(
          state.leader != no_node || !cluster.is_online(node, key), "idle_no_leader", {topic, key.partition.value()},
          "controller {} is idle, but {}-{} has no leader and broker {} could lead", controller_, topic, key.partition, node);
      partition_changes_.expect(state.in_sync.size() == 1 || cluster.is_live(node), "idle_isr_member_gone",
                                {topic, key.partition.value()},
                                "controller {} is idle, but broker {} is gone and remains in the ISR of {}-{}", controller_,
                                node, topic, key.partition);
    }
  }
}

}  // namespace squall::scenarios
