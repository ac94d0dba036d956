#include "sim/recording/state_recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "core/client/group_consumer.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {
namespace {

std::string_view recorded_process_word(ProcessState state, bool is_serving) {
  if (state == ProcessState::running) return is_serving ? "running" : "starting";
  return state == ProcessState::paused ? "paused" : state == ProcessState::stopped ? "not running" : "powered off";
}

std::shared_ptr<const raft::MetadataImage> newest_live_image(const Cluster& cluster) {
  return cluster.newest_image([&](const ServerNode& server) { return cluster.target.has_process(server.node); });
}

RecordedProcess process_of(const Cluster& cluster, const ServerNode& server, const raft::MetadataImage* image) {
  if (server.absent && !cluster.target.has_process(server.node)) return {"absent"};
  RecordedProcess state{recorded_process_word(cluster.target.state(server.node), server.serving)};
  state.is_fenced = server.plan->is_broker && server.serving && image != nullptr && !image->is_active(server.plan->id);
  if (cluster.inspector == nullptr) {
    if (cluster.target.has_process(server.node) && cluster.view().active_controller() == server.plan->id)
      state.role = "active controller";
    return state;
  }
  const ServerInspector* const process = cluster.inspect(server);
  if (const auto quorum = process != nullptr ? process->quorum() : std::nullopt) {
    state.role = quorum->is_active_controller ? "active controller" : quorum->leader == no_node ? "no controller" : "follower";
    state.epoch = quorum->epoch.value();
  }
  return state;
}

}  // namespace

void StateRecorder::take_frame(const std::map<GroupMemberKey, RecordedMembership>& seen_members) {
  const Instant now = clusters_.front().cluster->now();
  if (!states_.frames.empty() && states_.frames.back() == now) return;
  frame_ = static_cast<FrameIndex>(states_.frames.size());
  states_.frames.push_back(now);
  std::map<GroupMemberKey, RecordedMembership> unseen = seen_members;
  for (KnownCluster& known : clusters_) {
    const Cluster& cluster = *known.cluster;
    const auto image = newest_live_image(cluster);
    read_nodes(cluster, image.get());
    if (image != nullptr) read_leaders(known, *image);
    for (const ServerNode& server : cluster.servers) read_replicas(known, server);
    read_members(cluster);
    for (const auto& client : cluster.clients) {
      if (const auto& group = cluster.plan.workloads[client->workload].any_group()) unseen.erase({group->name, client->node});
    }
  }
  for (const auto& [key, membership] : unseen) states_.members[key].set(frame_, membership);
  for (RecordedPartition& partition : states_.partitions) {
    for (RecordedReplica& replica : partition.replicas) {
      if (replica.seen_in != frame_) replica.roles.set(frame_, {});
    }
  }
}

std::string StateRecorder::topic_name(Uuid id) {
  if (const auto known = topic_names_.find(id); known != topic_names_.end()) return known->second;
  for (const KnownCluster& known : clusters_) {
    const auto image = newest_live_image(*known.cluster);
    if (const auto topic = image != nullptr ? image->find(id) : nullptr) return topic_names_[id] = topic->name;
  }
  return id == Uuid{0, 1} ? "__cluster_metadata" : id.to_string();
}

void StateRecorder::read_nodes(const Cluster& cluster, const raft::MetadataImage* image) {
  const auto node = [&](NodeIndex index, const std::string& name, std::string_view kind) -> RecordedNode& {
    const auto known = states_.nodes.find(index);
    return known != states_.nodes.end() ? known->second : states_.nodes[index] = {name, kind, cluster.plan.cluster_name};
  };
  for (const ServerNode& server : cluster.servers) {
    const ServerPlan& plan = *server.plan;
    RecordedNode& recorded = node(server.node, server.name,
                                  !plan.is_broker      ? "controller"
                                  : plan.is_controller ? "combined"
                                                       : "broker");
    recorded.id = plan.id;
    if (recorded.states.changes.empty()) recorded.rack = rack_name(plan.rack);
    recorded.states.set(frame_, process_of(cluster, server, image));
  }
  for (const EnsembleNode& server : cluster.ensemble) {
    const ZooKeeperView status = cluster.status_of(server);
    const std::string_view role = !status.serves ? "" : status.leads ? "leader" : "follower";
    node(server.node, server.name, "zookeeper")
        .states.set(frame_, {recorded_process_word(cluster.target.state(server.node), status.serves), role,
                             status.serves ? status.epoch : -1});
  }
  for (const auto& client : cluster.clients) {
    RecordedNode& recorded = node(client->node, client->name, "client");
    if (recorded.states.changes.empty()) recorded.rack = rack_name(cluster.plan.workloads[client->workload].rack);
    recorded.states.set(frame_, {recorded_process_word(cluster.target.state(client->node), true)});
  }
  for (const auto& client : cluster.outside_clients)
    node(client->node, client->name, "client")
        .states.set(frame_, {recorded_process_word(cluster.target.state(client->node), true)});
}

RecordedPartition* StateRecorder::partition_of(const Cluster& cluster, const std::string& name, KnownTopic& topic,
                                               std::size_t index) {
  while (topic.partitions.size() <= index && states_.partitions.size() < partitions_max) {
    states_.partitions.push_back({fmt::format("{}/{}", name, topic.partitions.size()), cluster.plan.cluster_name});
    topic.partitions.push_back(states_.partitions.size() - 1);
  }
  if (index < topic.partitions.size()) return &states_.partitions[topic.partitions[index]];
  states_.lacks_partitions = true;
  return nullptr;
}

void StateRecorder::read_leaders(KnownCluster& known, const raft::MetadataImage& image) {
  const ClusterView& view = known.cluster->view();
  for (const auto& [name, topic] : image.topics) {
    KnownTopic& own = known.topics[name];
    TopicVersions versions = view.topic_versions(name);
    versions.emplace_back(topic);
    if (versions.size() > 1 && versions == own.versions) continue;
    own.versions = std::move(versions);
    topic_names_.emplace(topic->id, name);
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      RecordedPartition* const partition = partition_of(*known.cluster, name, own, index);
      if (partition == nullptr) break;
      if (auto now = view.partition(name, static_cast<std::int32_t>(index)))
        partition->leaderships.set(frame_, {now->leader, now->leader_epoch, std::move(now->replicas), std::move(now->in_sync)});
    }
  }
  for (auto& [name, own] : known.topics) {
    if (own.versions.empty() || image.find(name) != nullptr) continue;
    own.versions.clear();
    for (const std::size_t index : own.partitions) states_.partitions[index].leaderships.set(frame_, {});
  }
}

void StateRecorder::read_replicas(KnownCluster& known, const ServerNode& server) {
  const ServerInspector* const process = known.cluster->inspect(server);
  if (process == nullptr) return;
  states_.has_logs = true;
  auto topic = known.topics.end();
  for (const ReplicaStatus& status : process->replicas()) {
    if (topic == known.topics.end() || topic->first != status.topic) topic = known.topics.try_emplace(status.topic).first;
    RecordedPartition* const partition =
        partition_of(*known.cluster, status.topic, topic->second, static_cast<std::size_t>(status.partition));
    if (partition == nullptr) continue;
    std::size_t at = 0;
    while (at < partition->replicas.size() && partition->replicas[at].node != server.node) ++at;
    RecordedReplica& replica =
        at < partition->replicas.size() ? partition->replicas[at] : partition->replicas.emplace_back(server.node);
    replica.seen_in = frame_;
    const bool has_moved = replica.ends.set(frame_, {status.log_end, status.high_watermark});
    const RecordedRole* const last = replica.roles.changes.empty() ? nullptr : &replica.roles.changes.back().second;
    if (has_moved || last == nullptr || !last->is_online || last->leads != status.leads || last->epoch != status.leader_epoch ||
        last->log_start != status.log_start) {
      replica.roles.set(frame_, {true, status.leads, status.leader_epoch, status.log_start,
                                 process->leader_epochs(status.topic, status.partition)});
    }
  }
}

void StateRecorder::read_members(const Cluster& cluster) {
  for (const auto& client : cluster.clients) {
    const std::optional<GroupPlan>& group = cluster.plan.workloads[client->workload].any_group();
    if (!group || (client->member == nullptr && cluster.is_standby)) continue;
    RecordedMembership membership;
    if (const client::GroupConsumer* const member = client->member) {
      membership = {member->is_settled() ? "stable" : "joining", member->membership().generation};
      for (const auto& [topic, partition] : member->assignment())
        membership.partitions.push_back(fmt::format("{}/{}", topic, partition));
    }
    if (const auto& member = client->other_member)
      membership = {member->epoch > 0 ? "stable" : "joining", member->epoch, member->partitions};
    states_.members[{group->name, client->node}].set(frame_, std::move(membership));
  }
}

}  // namespace squall::scenarios
