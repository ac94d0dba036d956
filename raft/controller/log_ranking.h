// Chooses the most complete of the logs that the replicas of one partition have reported.
#pragma once

#include <span>

#include "core/base/types.h"
#include "core/protocol/messages/broker_heartbeat.h"

namespace squall::raft {

// `log_end` is -1 if the replica is offline, or knows that it lacks its end.
using ReplicaLog = protocol::BrokerHeartbeatRequest::ReplicaLog;

struct ReportedLog {
  NodeId replica;
  const ReplicaLog* log = nullptr;
};

// Logs rank by the leader epoch of their last record, and then by their end. A tie goes to `last_leader`, and then to the
// first. Returns null if only damaged followers have reported.
//
// The last leader had all committed records before its crash, so a log that diverges from its log cannot have more of them.
// Invariant: if `last_leader` has reported, the result has every committed record that it has.
[[nodiscard]] const ReportedLog* most_complete_log(std::span<const ReportedLog> logs, NodeId last_leader);

}  // namespace squall::raft
