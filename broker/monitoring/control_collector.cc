// The controller and the metadata quorum.
#include <algorithm>
#include <map>

#include "broker/monitoring/collectors.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/metadata_loader.h"
#include "raft/shell/quorum_node.h"

namespace squall::broker {
namespace {

void collect_cluster_totals(const MetadataImage& image, runtime::MetricPage& page) {
  std::size_t partitions = 0;
  std::size_t offline = 0;
  std::size_t imbalance = 0;
  std::size_t reassigning = 0;
  for (const auto& [name, topic] : image.topics) {
    partitions += topic->partitions.size();
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const PartitionImage& partition = topic->partitions[index];
      if (partition.leader == no_node) ++offline;
      if (!partition.has_preferred_leader()) ++imbalance;
      if (partition.is_reassigning()) ++reassigning;
    }
  }
  page.set("squall_controller_topics", image.topics.size());
  page.set("squall_controller_partitions", partitions);
  page.set("squall_controller_offline_partitions", offline);
  page.set("squall_controller_preferred_leader_imbalance", imbalance);
  page.set("squall_controller_reassigning_partitions", reassigning);
  for (const auto& [id, broker] : image.brokers) {
    page.family("squall_controller_broker_fenced").add(runtime::Labels{}.with("broker", id.value()), broker.fenced);
  }
}

void collect_quorum_replicas(const raft::Quorum& quorum, Instant now, runtime::MetricPage& page) {
  // A node with a new disk is listed twice for a while. The entry that fetched last is the one in use.
  std::map<std::pair<NodeId, bool>, raft::ReplicaDescription> replicas;
  for (const raft::ReplicaDescription& replica : quorum.describe_replicas(now)) {
    const auto [known, is_new] = replicas.try_emplace({replica.key.id, replica.is_voter}, replica);
    if (!is_new && replica.last_fetch > known->second.last_fetch) known->second = replica;
  }
  for (const auto& [key, replica] : replicas) {
    const auto labels =
        runtime::Labels{}.with("replica", key.first.value()).with("role", replica.is_voter ? "voter" : "observer");
    if (replica.log_end != no_offset)
      page.family("squall_quorum_replica_lag_records").add(labels, quorum.log().end() - replica.log_end);
    if (replica.last_fetch) page.family("squall_quorum_replica_last_fetch_age_seconds").add(labels, now - *replica.last_fetch);
  }
}

void collect_quorum(const QuorumMember& member, Instant now, runtime::MetricPage& page) {
  const raft::Quorum& quorum = member.quorum().core();
  page.set("squall_quorum_leader", quorum.leader().value());
  page.set("squall_quorum_voters", quorum.voters().size());
  page.set("squall_quorum_high_watermark", quorum.high_watermark().value());
  page.set("squall_quorum_log_end_offset", quorum.log().end().value());
  page.set("squall_metadata_applied_offset", member.loader().image()->end_offset.value());
  page.set("squall_metadata_lag_records", member.loader().lag());
  if (const Instant known = quorum.committed_as_of(now); known != Instant::min())
    page.set("squall_metadata_age_seconds", now - std::min(known, now));
  collect_quorum_replicas(quorum, now, page);
}

}  // namespace

void collect_control_plane(const MonitoredNode& node, runtime::MetricPage& page) {
  const auto standing = node.control.standing();
  const bool is_active = standing && standing->is_active_controller;
  page.set("squall_controller_active", is_active);
  if (standing && standing->epoch != no_epoch) page.set("squall_controller_epoch", standing->epoch.value());
  if (is_active) collect_cluster_totals(*node.control.image(), page);
  if (node.member.is_open()) collect_quorum(node.member, node.world.metrics().machine().now, page);
}

}  // namespace squall::broker
