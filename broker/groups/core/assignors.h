// Who is to have which partitions of a consumer group: the assignors that run on the server (KIP-848). Pure functions, whose
// result is the same wherever they run.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/groups/core/partition_set.h"

namespace squall::broker {

struct AssignedMember {
  std::string id;
  std::optional<std::string> instance_id;
  std::vector<Uuid> topics;  // that it subscribes to and that exist; sorted
  PartitionSet has;          // by the assignment of before
};

using TopicSizes = std::map<Uuid, std::int32_t>;  // partitions of each topic
using Assignments = std::map<std::string, PartitionSet, std::less<>>;

inline constexpr std::string_view uniform_assignor = "uniform";
inline constexpr std::string_view range_assignor = "range";

[[nodiscard]] bool is_assignor(std::string_view name);

// Every member is in the result, and every partition that anybody subscribes to has one owner.
// `uniform`: members have as many as each other, as far as their subscriptions allow, and keep what they have.
// `range`: of each topic, members have neighbouring partitions, in the order of their names.
[[nodiscard]] Assignments assign(std::string_view assignor, const std::vector<AssignedMember>& members,
                                 const TopicSizes& topics);

}  // namespace squall::broker
