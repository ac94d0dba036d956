#include "sim/features/servers/audits/group_rules.h"

#include <algorithm>

#include "raft/metadata/metadata_image.h"
#include "sim/features/groups/nodes/coordinator_checks.h"

namespace squall::scenarios {

void check_stored_group(const AuditScope& scope, const std::string& id, const LoggedGroup& group,
                        std::optional<std::int32_t> epoch_before) {
  if (!group.epoch || scope.has_lost_track()) return;
  const Subject subject{.group = id};
  Check{scope.checks, group_rebalances_valid_check}.expect(group.epoch >= epoch_before, "epoch_fell", subject,
                                                           "the epoch of group \"{}\" goes from {} to {}", id,
                                                           epoch_before.value_or(0), *group.epoch);
  const Check assignments{scope.checks, group_assignments_valid_check};
  const auto shared = std::ranges::find_if(group.owner_counts, [](const auto& one) { return one.second > 1; });
  assignments.expect(shared == group.owner_counts.end(), "two_owners", subject, [&] {
    return fmt::format("group \"{}\" stores partition {} of topic {} for {} members", id, shared->first.second,
                       shared->first.first.to_string(), shared->second);
  });
  const auto image = scope.cluster.newest_image();
  if (group.assignment_epoch != *group.epoch || image == nullptr) return;
  for (const auto& [name, member] : group.members) {
    // A new regular expression takes effect only when it is resolved.
    if (!member.metadata.subscribed_topic_regex.value_or("").empty()) continue;
    const AssignedPartitions& target = group.target_of(name);
    for (const auto& [topic, known] : image->topics) {
      const auto assigned = target.lower_bound({known->id, 0});
      if (assigned == target.end() || assigned->first != known->id) continue;
      assignments.expect(std::ranges::count(member.metadata.subscribed_topic_names, topic) > 0, "not_subscribed", subject,
                         "in epoch {}, group \"{}\" assigns {}/{} to {}, which does not subscribe to that topic", *group.epoch,
                         id, topic, assigned->second, member.metadata.client_id);
    }
  }
}

}  // namespace squall::scenarios
