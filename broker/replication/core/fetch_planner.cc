#include "broker/replication/core/fetch_planner.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::broker {

SourceId FetchPlanner::source_for(const ReplicaKey& key, NodeId leader) const {
  const std::uint64_t spread =
      key.topic_id.most_significant * 31 + key.topic_id.least_significant + static_cast<std::uint64_t>(key.partition.value());
  return {leader, static_cast<std::int32_t>(spread % static_cast<std::uint64_t>(fetchers_))};
}

SourceId FetchPlanner::follow(const ReplicaKey& key, NodeId leader, const FetchWish& wish, std::int32_t directory) {
  SourceId source = source_for(key, leader);
  source.fetcher = static_cast<std::int32_t>((source.fetcher + std::int64_t{directory} * fetchers_) % INT32_MAX);
  if (places_.get(key.topic_id, key.partition) != source) {
    stop(key);
    places_.set(key.topic_id, key.partition, source);
  }
  sources_.try_emplace(source, high_watermarks_).first->second.put(key, wish);
  return source;
}

void FetchPlanner::stop(const ReplicaKey& key) {
  const auto source = source_of(key);
  if (!source) return;
  sources_.at(*source).remove(key);
  places_.erase(key.topic_id, key.partition);
}

const FetchPlan* FetchPlanner::plan(const SourceId& source, ThrottleWindow& quota, Instant now) {
  FetchSource* at = find(source);
  if (at == nullptr || at->in_flight()) return nullptr;
  return at->plan(now, quota.allowance(now) == 0);
}

Instant FetchPlanner::next_plan(const SourceId& source, ThrottleWindow& quota, Instant now) const {
  const auto at = sources_.find(source);
  if (at == sources_.end()) return end_of_time;
  const Instant ready = at->second.next_ready();
  return at->second.holds_throttled() ? std::min(ready, quota.next_allowance(now)) : ready;
}

FetchSource* FetchPlanner::find(const SourceId& source) {
  const auto at = sources_.find(source);
  return at == sources_.end() ? nullptr : &at->second;
}

void FetchPlanner::drop(const SourceId& source) {
  places_.for_each([&](const Uuid&, PartitionIndex, const SourceId& place) {
    SQUALL_ASSERT(place != source, "a source that is followed stays");
  });
  sources_.erase(source);
}

std::optional<SourceId> FetchPlanner::source_of(const ReplicaKey& key) const {
  const SourceId& place = places_.get(key.topic_id, key.partition);
  return place == SourceId{} ? std::nullopt : std::optional{place};
}

std::vector<SourceId> FetchPlanner::sources() const {
  std::vector<SourceId> ids;
  for (const auto& [id, source] : sources_) ids.push_back(id);
  return ids;
}

void FetchPlanner::check_invariants() const {
  places_.for_each([this](const Uuid& topic, PartitionIndex partition, const SourceId& source) {
    SQUALL_ASSERT(sources_.at(source).contains({topic, partition}), "what is followed is at its source");
  });
  for (const auto& [id, source] : sources_) source.check_invariants();
}

}  // namespace squall::broker
