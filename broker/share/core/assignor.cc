#include "broker/share/core/assignor.h"

#include <algorithm>
#include <map>
#include <span>

namespace squall::broker::share {
namespace {

// As in Kafka, each partition is shared by the same number of members, the lowest that leaves no member idle.
void assign_evenly(const PartitionSet& partitions, std::span<Assignee* const> members) {
  const std::size_t sharing = (members.size() + partitions.size() - 1) / partitions.size();
  const std::size_t seats = sharing * partitions.size();
  const std::size_t least = seats / members.size();
  std::size_t with_more = seats % members.size();
  std::map<GroupPartition, std::size_t> sharers;
  std::vector<PartitionSet> kept(members.size());
  for (std::size_t at = 0; at < members.size(); ++at) {
    for (const GroupPartition& partition : common(members[at]->target, partitions)) {
      const bool takes_more = kept[at].size() == least;
      if (kept[at].size() > least || (takes_more && with_more == 0) || sharers[partition] == sharing) continue;
      with_more -= takes_more ? 1 : 0;
      ++sharers[partition];
      kept[at].push_back(partition);
    }
  }
  for (const GroupPartition& partition : partitions) {
    for (std::size_t& count = sharers[partition]; count < sharing; ++count) {
      const auto load = [&](const PartitionSet& own) { return holds(own, partition) ? SIZE_MAX : own.size(); };
      PartitionSet& own = *std::ranges::min_element(kept, {}, load);
      if (load(own) > least) break;  // only where the partition has a member already
      own.insert(std::ranges::lower_bound(own, partition), partition);
    }
  }
  for (std::size_t at = 0; at < members.size(); ++at) members[at]->target = std::move(kept[at]);
}

}  // namespace

// Members with different subscriptions are assigned separately, so each set of them reads all of its topics.
void assign_partitions(std::vector<Assignee>& members) {
  std::map<PartitionSet, std::vector<Assignee*>> alike;
  for (Assignee& member : members) {
    member.wanted.empty() ? member.target.clear() : alike[member.wanted].push_back(&member);
  }
  for (const auto& [partitions, subscribers] : alike) assign_evenly(partitions, subscribers);
}

}  // namespace squall::broker::share
