// The waiver for a wiped replica that may be elected, on a target without server events.
//
// A polled view may show such an election only after clients have seen its effects, and shows nothing while all brokers are
// down. So the waiver starts as soon as the election is possible: the wiped replica has a process again, it is still electable,
// and at some time since the wipe no intact in-sync replica was healthy. It ends when the partition is fully replicated again,
// because a deposed leader cannot be observed. A replica that lost unsynced writes is treated alike, but the records that it
// kept must survive.
#include <algorithm>

#include "sim/model/atlas.h"
#include "sim/model/atlas_waivers.h"

namespace squall::scenarios {

// With an empty ISR, the controller elects an eligible replica (KIP-966) or the last known leader. A harmed replica stops being
// eligible when it registers. So if it has left the ISR of an intact leader, it must catch up before it may lead.
void Atlas::update_candidates(PartitionId id, const PartitionView& partition, const HealthTest& is_healthy) {
  const auto is_reliable = [&](NodeId replica) { return !unclean_.contains({id, replica}) && is_healthy(replica); };
  for (auto at = unclean_.lower_bound({id, no_node}); at != unclean_.end() && at->first.first == id; ++at) {
    const NodeId replica = at->first.second;
    Candidacy& state = at->second.candidacy;
    const bool is_in_sync = std::ranges::count(partition.in_sync, replica) > 0;
    const bool is_electable = is_in_sync || (partition.in_sync.empty() && std::ranges::count(partition.replicas, replica) > 0);
    // The earlier view was stale, or an ISR expansion was in flight.
    if (is_in_sync && (!state.was_launched || partition.leader != replica)) state.has_left_isr = false;
    if (!is_electable && is_reliable(partition.leader)) state.has_left_isr = true;
    state.may_be_last =
        is_electable && !state.has_left_isr && (state.may_be_last || std::ranges::none_of(partition.in_sync, is_reliable));
  }
}

void Atlas::waive_possible_election(const Replica& replica, const Unclean& harm) {
  if (!harm.candidacy.may_be_last || !harm.candidacy.was_launched) return;
  const auto [id, server] = replica;
  PartitionHistory& history = history_.partition(id);
  history.excuse_deletions(harm.promise);
  if (!unseen_lossy_elections_.insert(id).second && harm.floor >= history.lost_from(checks_.now())) return;
  unclean_elections_.insert(id);
  const bool was_wiped = harm.floor == 0 && wipes(server) > 0;
  const std::string what = was_wiped ? "a replica was wiped" : "a replica lost unsynced writes";
  excuse(id, harm.floor, was_wiped ? wiped_replica_electable_waiver : lossy_leader_waiver,
         {checks_.now(), what + ", and the other in-sync replicas became unavailable"});
}

// A server may start and be elected before the next poll.
void Atlas::launch_candidates(NodeId server) {
  for (auto& [replica, harm] : unclean_) {
    if (replica.second != server) continue;
    harm.candidacy.was_launched = true;
    waive_possible_election(replica, harm);
  }
}

void Atlas::waive_unseen_lossy_elections(const HealthTest& is_healthy) {
  std::set<PartitionId> affected = unseen_lossy_elections_;
  for (const auto& [replica, harm] : unclean_) affected.insert(replica.first);
  for (const PartitionId id : affected) {
    const PartitionView* const partition = seen(id);
    if (partition == nullptr || partition->replicas.size() < 2) continue;
    update_candidates(id, *partition, is_healthy);
    bool has_candidate = false;
    for (auto at = unclean_.lower_bound({id, no_node}); at != unclean_.end() && at->first.first == id; ++at) {
      waive_possible_election(at->first, at->second);
      has_candidate = has_candidate || at->second.candidacy.may_be_last;
    }
    if (!has_candidate && partition->in_sync.size() == partition->replicas.size() &&
        std::ranges::all_of(partition->replicas, is_healthy)) {
      unseen_lossy_elections_.erase(id);  // `look` ends the waiver
    }
    // Once it leads, its log is what counts.
    const auto leader = unclean_.find({id, partition->leader});
    if (leader != unclean_.end() && leader->second.served) unclean_.erase(leader);
  }
}

}  // namespace squall::scenarios
