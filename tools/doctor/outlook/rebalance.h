// Plans partition reassignments that even out the load of the brokers.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "tools/doctor/model/outlook.h"

namespace squall::doctor {

struct Placement {
  std::string topic;
  std::int32_t partition = 0;
  std::vector<std::int32_t> replicas;  // distinct brokers, the preferred leader first; not empty
  std::int32_t leader = 0;
  double bytes = 0;
  double written_per_second = 0;
};

// `racks` has every broker. Racks count only if all brokers have one.
//
// Data is copied only to spread a partition over more racks, or if the replica load is uneven. Uneven leader load is fixed by
// reordering replicas. No move changes a replication factor or reduces a partition's number of racks.
[[nodiscard]] RebalancePlan plan_rebalance(const std::map<std::int32_t, std::string>& racks,
                                           std::span<const Placement> partitions);

// Returns the input of `kafka-reassign-partitions --reassignment-json-file`.
[[nodiscard]] std::string reassignment_json(const RebalancePlan& plan);

}  // namespace squall::doctor
