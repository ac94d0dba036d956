// Checks that a ZooKeeper session does not expire while its client is active, whichever server the client uses.
//
// A fault can delay a follower's report for longer than the timeout, so the rule has two parts that no fault excuses:
// - A follower responds to its leader's ping with all sessions that were active since the previous one.
// - A leader expires a session no earlier than one timeout after it last learned of its activity.
#pragma once

#include <map>
#include <set>
#include <string_view>

#include "broker/zookeeper/observer.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

// The shortest timeout that any server has granted to each session. A client can change it when it reconnects.
using SessionTimeouts = std::map<zookeeper::SessionId, Duration>;

// Monitors one server.
class SessionMonitor {
 public:
  SessionMonitor(CheckList& checks, std::string_view server, SessionTimeouts& timeouts);

  void handled(const zookeeper::SessionStep& step);
  // The server has restarted, or does not serve.
  void reset();

 private:
  Check check_;
  std::string_view server_;
  SessionTimeouts& timeouts_;
  std::set<zookeeper::SessionId> unreported_;          // as a follower
  std::map<zookeeper::SessionId, Instant> active_at_;  // as a leader
};

}  // namespace squall::scenarios
