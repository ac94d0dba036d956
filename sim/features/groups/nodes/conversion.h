// Compares the two representations of a member: that of a classic group, and that of a KIP-848 group.
#pragma once

#include <string>
#include <vector>

#include "sim/features/groups/nodes/audit_step.h"

namespace squall::scenarios {

// The partitions of existing topics in a list by topic name, as in the classic consumer protocol.
template <class Topic>
[[nodiscard]] AssignedPartitions assigned_partitions(const broker::GroupTopics& known, const std::vector<Topic>& topics) {
  AssignedPartitions all;
  for (const Topic& topic : topics) {
    const auto found = known.find(topic.topic);
    if (!found) continue;
    for (const std::int32_t index : topic.partitions) all.emplace(found->id, index);
  }
  return all;
}

// Whether a classic assignment lists exactly the member's partitions of existing topics.
[[nodiscard]] bool encodes_assignment(const broker::GroupTopics& topics, const ByteBuffer& bytes, const LoggedMember& member);

// A member keeps its assignment and its timeouts when its group changes the protocol.
void check_conversion(const AuditStep& step, const std::string& id, const LoggedMember& member, const ByteBuffer& assignment,
                      Duration session_timeout, Duration rebalance_timeout);

}  // namespace squall::scenarios
