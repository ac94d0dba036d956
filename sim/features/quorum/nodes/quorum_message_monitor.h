// The epochs in the messages of one member of the KRaft quorum (KIP-595).
// A request succeeds only in its own epoch, a stale response or proposal changes nothing, and the wire format loses no epoch.
#pragma once

#include <map>
#include <string_view>

#include "raft/quorum/effects.h"
#include "raft/quorum/events.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"

namespace squall::scenarios {

// The state of a member before or after a step.
struct QuorumPosition {
  LeaderEpoch epoch;
  Offset log_end;
  bool is_leader = false;
};

class QuorumMessageMonitor {
 public:
  // `node` outlives the monitor.
  QuorumMessageMonitor(CheckList& checks, std::string_view node) : check_{checks, server_messages_valid_check}, node_{node} {}

  void stepped(const raft::Event& event, const QuorumPosition& before, const QuorumPosition& after);
  void sending(const raft::OutboundRequest& request);
  void sending(const raft::OutboundResponse& response);

 private:
  struct Received {
    LeaderEpoch requested;
    LeaderEpoch own;  // before the request
  };

  Check check_;
  std::string_view node_;
  std::map<raft::RequestToken, Received> unanswered_;
  // The encoding of an ordinary Fetch is checked once per epoch.
  LeaderEpoch encoded_request_ = no_epoch;
  LeaderEpoch encoded_response_ = no_epoch;
};

}  // namespace squall::scenarios
