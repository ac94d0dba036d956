// Assigns partitions to the members of a share group. Several members may get the same partition.
#pragma once

#include <vector>

#include "broker/groups/core/partition_set.h"

namespace squall::broker::share {

struct Assignee {
  PartitionSet wanted;  // the partitions of its topics
  PartitionSet target;
};

// Replaces the targets, and keeps as much of them as it can. Each wanted partition gets a member, and each member that wants
// a partition gets one. Among members with equal subscriptions, the counts of partitions differ by at most one.
void assign_partitions(std::vector<Assignee>& members);

}  // namespace squall::broker::share
