// What the harness knows about one cluster from its clients and its faults.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/base/partition_map.h"
#include "sim/model/atlas.h"
#include "sim/model/history.h"
#include "sim/model/quiet_periods.h"
#include "sim/model/tally.h"
#include "sim/model/written_batches.h"

namespace squall::scenarios {

struct ClusterModel {
  ClusterModel(const Plan& plan, CheckList& checks) : atlas{plan, history, checks} {}

  // The atlas follows the partition's elections and damage from now on.
  PartitionId track(std::string_view topic, std::int32_t index) {
    const PartitionId id = history.partition_id(topic, index);
    tracked.set(std::string{topic}, PartitionIndex{index}, id);
    return id;
  }

  History history;
  Tally tally;
  Atlas atlas;
  QuietPeriods quiet;
  std::vector<PartitionId> partitions;  // of the declared topics
  PartitionMap<std::string, std::optional<PartitionId>> tracked;
  ClientId next_client = 0;
  WrittenBatches written;  // empty unless the servers are programs
};

}  // namespace squall::scenarios
