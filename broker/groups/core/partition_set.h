// Partitions that a member of a consumer group has, gives up, or is to have.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <iterator>
#include <vector>

#include "core/base/uuid.h"

namespace squall::broker {

struct GroupPartition {
  Uuid topic;
  std::int32_t index = 0;
  auto operator<=>(const GroupPartition&) const = default;
};

// Sorted, each once.
using PartitionSet = std::vector<GroupPartition>;

[[nodiscard]] inline bool holds(const PartitionSet& set, const GroupPartition& one) {
  return std::ranges::binary_search(set, one);
}
[[nodiscard]] inline PartitionSet common(const PartitionSet& left, const PartitionSet& right) {
  PartitionSet both;
  std::ranges::set_intersection(left, right, std::back_inserter(both));
  return both;
}
[[nodiscard]] inline PartitionSet without(const PartitionSet& left, const PartitionSet& right) {
  PartitionSet rest;
  std::ranges::set_difference(left, right, std::back_inserter(rest));
  return rest;
}
[[nodiscard]] inline PartitionSet together(const PartitionSet& left, const PartitionSet& right) {
  PartitionSet all;
  std::ranges::set_union(left, right, std::back_inserter(all));
  return all;
}

// As messages and records list them: by topic id.
template <class Topic>
[[nodiscard]] PartitionSet partition_set(const std::vector<Topic>& topics) {
  PartitionSet set;
  for (const Topic& topic : topics) {
    for (const std::int32_t index : topic.partitions) set.push_back({topic.topic_id, index});
  }
  std::ranges::sort(set);
  set.erase(std::ranges::unique(set).begin(), set.end());
  return set;
}
template <class Topic>
void list_partitions(const PartitionSet& set, std::vector<Topic>& topics) {
  for (const GroupPartition& one : set) {
    if (topics.empty() || topics.back().topic_id != one.topic) topics.emplace_back().topic_id = one.topic;
    topics.back().partitions.push_back(one.index);
  }
}

}  // namespace squall::broker
