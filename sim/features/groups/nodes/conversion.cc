#include "sim/features/groups/nodes/conversion.h"

#include "core/protocol/framing.h"
#include "core/protocol/messages/consumer_protocol.h"

namespace squall::scenarios {

bool encodes_assignment(const broker::GroupTopics& topics, const ByteBuffer& bytes, const LoggedMember& member) {
  AssignedPartitions expected = member.assigned;
  std::erase_if(expected, [&](const auto& one) { return !topics.name_of(one.first); });
  if (bytes.empty()) return expected.empty();
  protocol::Reader reader{bytes};
  protocol::ConsumerProtocolAssignment assignment;
  return protocol::decode_versioned(reader, assignment) &&
         assigned_partitions(topics, assignment.assigned_partitions) == expected;
}

void check_conversion(const AuditStep& step, const std::string& id, const LoggedMember& member, const ByteBuffer& assignment,
                      Duration session_timeout, Duration rebalance_timeout) {
  const bool is_kept = member.is_classic() && encodes_assignment(*step.step.at.topics, assignment, member) &&
                       member_timeout(member.metadata.classic_member_metadata->session_timeout_ms) == session_timeout &&
                       member_timeout(member.metadata.rebalance_timeout_ms) == rebalance_timeout;
  step.expect(step.checks.assignments, is_kept, "changes the assignment or timeouts of {} when it changes its protocol", id);
}

}  // namespace squall::scenarios
