// What the audits of server programs can follow.
#pragma once

#include <algorithm>
#include <string_view>

#include "sim/engine/cluster.h"
#include "sim/features/servers/segment_appends.h"
#include "sim/model/cluster_model.h"
#include "sim/verdict/check_list.h"

namespace squall::scenarios {

inline const WaiverRule server_files_destroyed_waiver{
    "server_files_destroyed", WaiverBasis::fault,
    "one_leader_an_epoch committed_never_truncated leader_completeness votes_valid quorum_leader_valid "
    "metadata_state_committed partition_changes_valid ids_unique isr_has_committed logs_never_diverge "
    "transaction_decisions_valid group_assignments_valid group_rebalances_valid identity_kept quorum_commit_durable "
    "durability_claims_true controller_decisions_valid server_messages_valid group_responses_committed "
    "group_offsets_retained compaction_valid",
    "the writes of server programs cannot be followed after a corruption, or after the wipe of a controller or ZooKeeper "
    "server"};

struct AuditScope {
  Cluster& cluster;
  ClusterModel& model;
  CheckList& checks;
  const SegmentAppends& appends;

  // Opens the waiver if that has happened.
  [[nodiscard]] bool has_lost_track() const {
    if (!model.quiet.had_data_destroyed() && !model.atlas.controller_wiped()) return false;
    if (std::ranges::count(checks.waivers().records(), &server_files_destroyed_waiver, &WaiverRecord::rule) == 0)
      checks.waivers().open(server_files_destroyed_waiver, {}, {cluster.now(), "a fault destroyed a server's files"});
    return true;
  }
  // A log is known only by its name, so one of a topic that is created again cannot be followed.
  [[nodiscard]] bool is_permanent(std::string_view topic) const {
    const Plan& plan = cluster.plan;
    if (plan.outside_clients || std::ranges::any_of(plan.workloads, &WorkloadPlan::tests_api)) return false;
    return topic.starts_with("__") || std::ranges::count(plan.topics, topic, &TopicPlan::name) > 0;
  }
};

}  // namespace squall::scenarios
