// Elections that somebody asks for (KIP-460), and leaders that go back to the first replica by themselves.
#include <algorithm>
#include <utility>

#include "broker/zookeeper/controller/controller.h"

namespace squall::zookeeper {
namespace {

using protocol::ElectLeadersResponse;
using ElectionResults = std::map<PartitionName, protocol::ErrorCode>;

bool is_preferred(const Partition& partition) { return partition.state->leader == partition.assignment.replicas.front(); }

// By topic. Of an election of everything, what needed none is left out.
ElectLeadersResponse to_response(const ElectionResults& results, bool all) {
  ElectLeadersResponse response;
  for (const auto& [name, error] : results) {
    if (all && error == protocol::ErrorCode::election_not_needed) continue;
    auto& topics = response.replica_election_results;
    if (topics.empty() || topics.back().topic != name.topic) topics.push_back({.topic = name.topic, .partition_result = {}});
    topics.back().partition_result.push_back({name.partition.value(), protocol::to_wire(error), std::nullopt});
  }
  return response;
}

}  // namespace

void Controller::begin(const ElectLeadersAsked& job) {
  using enum protocol::ErrorCode;
  const bool unclean = job.request.election_type == 1;
  const bool all = !job.request.topic_partitions;
  const auto results = std::make_shared<ElectionResults>();
  std::vector<PartitionRef> partitions;
  if (all) {
    partitions = cluster_.partitions_where([](PartitionRef, const Partition&) { return true; });
  } else {
    for (const auto& topic : *job.request.topic_partitions) {
      const Topic* const known = cluster_.find(topic.topic);
      for (const std::int32_t index : topic.partitions) {
        const PartitionIndex partition{index};
        if (known == nullptr || known->deletion || cluster_.find({known->number, partition}) == nullptr) {
          results->emplace(PartitionName{topic.topic, partition}, unknown_topic_or_partition);
        } else {
          partitions.push_back({known->number, partition});
        }
      }
    }
  }
  const auto name = [this](PartitionRef ref) { return PartitionName{cluster_.find(ref.topic)->name, ref.partition}; };
  const auto is_fine = [this, unclean](PartitionRef ref) {
    const Partition& partition = *cluster_.find(ref);
    return partition.state && (unclean ? cluster_.has_online_leader(ref, partition) : is_preferred(partition));
  };
  std::erase_if(partitions, [&](PartitionRef ref) {
    const bool fine = is_fine(ref);
    if (fine) results->insert_or_assign(name(ref), election_not_needed);
    return fine;
  });
  const auto failure = unclean ? eligible_leaders_not_available : preferred_leader_not_available;
  hold_elections(
      std::move(partitions), unclean ? Election::unclean : Election::preferred,
      [results, name](PartitionRef ref) { results->insert_or_assign(name(ref), none); },
      [results, name, is_fine, failure](PartitionRef ref) {
        results->insert_or_assign(name(ref), is_fine(ref) ? election_not_needed : failure);
      });
  work_.then([this, tag = job.tag, results, all] { answer(tag, to_response(*results, all)); });
}

// Per broker: if it leads too few of the partitions that are its to lead, it gets back those that it can have.
void Controller::begin(Balance) {
  struct Share {
    std::uint64_t all = 0;
    std::vector<PartitionRef> led_by_others;
  };
  std::map<NodeId, Share> shares;
  const auto count = [&shares](PartitionRef ref, const Partition& partition) {
    if (!partition.state || partition.assignment.replicas.empty()) return false;
    Share& share = shares[partition.assignment.replicas.front()];
    ++share.all;
    if (!is_preferred(partition)) share.led_by_others.push_back(ref);
    return false;
  };
  static_cast<void>(cluster_.partitions_where(count));
  std::vector<PartitionRef> due;
  for (const auto& [broker, share] : shares) {
    if (share.led_by_others.size() * 100 <= share.all * settings_.imbalance_percentage) continue;
    for (const PartitionRef ref : share.led_by_others) {
      const bool can = cluster_.is_online(broker, ref) && has(cluster_.find(ref)->state->in_sync, broker);
      if (can) due.push_back(ref);
    }
  }
  std::ranges::sort(due);
  hold_elections(std::move(due), Election::preferred);
}

}  // namespace squall::zookeeper
