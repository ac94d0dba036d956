#include "sim/features/link/link_waivers.h"

#include <algorithm>

#include "sim/model/atlas_waivers.h"

namespace squall::scenarios {

LinkWaivers::LinkWaivers(const Plan& plan, ClusterModel& source, ClusterModel& destination, CheckList& checks)
    : plan_{plan}, source_{source.atlas}, destination_{destination.atlas}, checks_{checks} {
  destination.history.on_loss([this, &destination](PartitionId id, const WaiverRecord& loss) {
    const StoredSubject& lost = loss.scope;
    // A truncation of the destination's own records spares the mirrored ones. Corruption may take the partition offline.
    const std::int64_t inherited = destination.history.partition(id).inherited_end();
    const bool is_followed = std::ranges::any_of(losses_, [&](const auto& one) { return one.second == &loss; });
    if (inherited > 0 && lost.offsets.from >= inherited && lost.offsets.to == INT64_MAX && !is_followed &&
        !destination_.lost_partitions().contains(id))
      return;
    if (std::ranges::count(plan_.topics, lost.topic, &TopicPlan::name) > 0)
      follow_loss(mirror_loss_waiver, {.topic = lost.topic, .partition = lost.partition}, loss);
  });
  source.history.on_loss([this](PartitionId, const WaiverRecord& loss) {
    if (loss.rule != &corrupt_header_served_waiver && loss.rule != &corrupt_disk_served_waiver) return;
    for (const WaiverRule* rule : {&corrupt_header_mirrored_waiver, &damage_copied_waiver, &repair_not_guaranteed_waiver}) {
      checks_.waivers().open(*rule, {.topic = loss.scope.topic, .partition = loss.scope.partition}, loss.cause);
    }
  });
  source.atlas.on_metadata_destroyed([this] {
    checks_.waivers().open(link_source_damage_waiver, {}, {checks_.now(), "the source's metadata was destroyed"});
  });
  destination.atlas.on_metadata_destroyed([this] {
    checks_.waivers().open(mirror_damage_waiver, {}, {checks_.now(), "the destination's metadata was destroyed"});
  });
}

void LinkWaivers::follow_group(History& history, PartitionId stored_in, const WaiverRule& rule, const std::string& group) {
  history.on_loss([this, stored_in, &rule, group](PartitionId id, const WaiverRecord& loss) {
    if (id == stored_in) follow_loss(rule, {.group = group}, loss);
  });
}

void LinkWaivers::follow_loss(const WaiverRule& rule, const Subject& scope, const WaiverRecord& loss) {
  WaiverRecord& waiver = checks_.waivers().open(rule, scope, loss.cause);
  losses_.emplace(&waiver, &loss);
  waiver.until = {};
  for (auto [at, end] = losses_.equal_range(&waiver); at != end; ++at) waiver.until = std::max(waiver.until, at->second->until);
}

void LinkWaivers::source_lost_records(const Subject& partition) {
  for (const Subject& scope : {partition, state_of(partition.topic)}) {
    checks_.waivers().open(link_source_loss_waiver, scope,
                           {checks_.now(), "the source elected a leader that lacks committed records"});
  }
}

void LinkWaivers::follow_damage(std::string_view log) {
  if (source_.damaged_servers().empty() && destination_.damaged_servers().empty()) return;
  const auto waive_while = [this](bool is_damaged, const WaiverRule& rule, const Subject& scope) {
    if (!is_damaged) return checks_.waivers().close(rule, scope, checks_.now());
    checks_.waivers().open(rule, scope, {checks_.now(), "a fault has corrupted a replica"});
  };
  const Subject partition = log_subject(log);
  // A mirror that has failed stays so after the repair.
  if (source_.was_damaged_anywhere(log)) waive_while(true, link_source_damage_waiver, state_of(partition.topic));
  waive_while(source_.beyond_repair().contains(log), link_source_damage_waiver, partition);
  waive_while(destination_.beyond_repair().contains(log), mirror_damage_waiver, partition);
  for (const ServerPlan& server : plan_.servers) {
    if (server.is_broker)
      waive_while(destination_.is_unrepaired(server.id, log), mirror_damage_waiver, log_subject(log, server.id));
  }
}

}  // namespace squall::scenarios
