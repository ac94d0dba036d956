#include "sim/targets/sim/observers/cluster_state.h"

#include <iterator>

#include "sim/features/storage/nodes/restart_check.h"

namespace squall::scenarios {

ClusterState::ClusterState(CheckList& the_checks, InvariantScope the_scope)
    : MetadataTracker{
          the_checks, std::move(the_scope),
          [this](raft::PartitionKey key, std::string_view topic, const raft::PartitionImage& state, bool is_unclean) {
            znodes.become_mirror();
            partition_committed(key, topic, state, is_unclean);
          },
          [this] { update_rules(); }},
      znodes{checks, unclean, std::bind_front(&ClusterState::partition_committed, this)} {
  znodes.on_dual_write = [this](Offset end) {
    if (restarts && is_checked() && end == metadata.log().end)
      znodes.compare({checks, restart_matches_check}, metadata.image());
  };
  metadata.on_topic_deleted =
      znodes.on_topic_deleted = [this](std::string_view topic) { transactions.deletion_committed(topic); };
  metadata.comparisons().has_lost_records = [this](raft::PartitionKey key, NodeId leader, NodeId other) {
    const PartitionMonitor* const partition = find(key);
    return partition != nullptr && partition->has_records_lost_by(leader, other);
  };
  update_rules();
}

void ClusterState::update_rules() {
  const bool is_kraft = !scope.migrates && metadata.log().end > Offset{0};
  rules_ = {.checks_broker_epochs = is_kraft,
            .excludes_unclean_restarts = is_kraft && metadata.always_had_elr(),
            .has_exact_partition_epochs = !scope.migrates || metadata.log().end == Offset{0}};
}

void ClusterState::wiped(NodeId server) {
  for (auto& [key, partition] : partitions_) partition.wiped(server);
}

PartitionMonitor* ClusterState::find(raft::PartitionKey key) {
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? nullptr : &found->second;
}

PartitionMonitor& ClusterState::monitor(raft::PartitionKey key, std::string_view topic) {
  if (PartitionMonitor* known = find(key)) return *known;
  const std::string name = fmt::format("{}-{}", topic, key.partition);
  PartitionMonitor& added = partitions_.try_emplace(key, checks, rules_, name, batches_->of(name), key.topic).first->second;
  const raft::PartitionImage* state = metadata.image().find(key);
  if (!znodes.is_mirror()) state = znodes.find(topic, key);
  if (state != nullptr) added.committed(*state, false);
  return added;
}

void ClusterState::partition_committed(raft::PartitionKey key, std::string_view topic, const raft::PartitionImage& state,
                                       bool is_unclean) {
  PartitionMonitor* partition = is_unclean ? &monitor(key, topic) : find(key);
  if (partition == nullptr) return;
  update_rules();
  partition->committed(state, is_unclean);
}

void ClusterState::producer_ids_received(NodeId broker, std::int64_t first, std::int64_t count) {
  const auto next = producer_ids_.lower_bound(first + count);
  Check{checks, ids_unique_check}.expect(
      next == producer_ids_.begin() || std::prev(next)->second <= first, "producer_ids_overlap", {.server = broker},
      "broker {} received the producer ids from {} to {}, which overlap an earlier block", broker, first, first + count - 1);
  producer_ids_[first] = first + count;
}

}  // namespace squall::scenarios
