// When sessions end. The leader alone decides it, at ticks: a session that nobody has heard of for its timeout ends at the next
// one.
//
// Invariant: a session is never ended before its timeout has passed since it was last touched.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "broker/zookeeper/ensemble/tree/tree.h"
#include "broker/zookeeper/ensemble/types.h"
#include "broker/zookeeper/wire/error_code.h"
#include "core/base/time.h"

namespace squall::zookeeper {

class SessionTracker {
 public:
  // A new leader knows of nobody's last word: all sessions begin anew.
  SessionTracker(Duration tick_time, const Sessions& sessions, Instant now);

  // A session that there is from now on, or one that another connection has taken up: `owner` has it.
  void open(SessionId session, Duration timeout, ServerId owner, Instant now);
  // Nothing if it is gone.
  void touch(SessionId session, Instant now);
  // Whether `from` may ask for something in its name: ok, session_expired or session_moved.
  [[nodiscard]] ErrorCode check(SessionId session, ServerId from);
  // It ends now: nothing is done in its name any more.
  void close(SessionId session);
  // Those whose time is up. They stay until they are closed.
  [[nodiscard]] std::vector<SessionId> expired(Instant now) const;
  // When to ask for them.
  [[nodiscard]] Instant next_expiry() const { return by_expiry_.empty() ? end_of_time : by_expiry_.begin()->first; }

 private:
  struct Tracked {
    Duration timeout{};
    Instant expires{};
    ServerId owner = no_server;  // nobody has spoken for it since this leader began
  };
  // The first tick behind `time`.
  [[nodiscard]] Instant tick_after(Instant time) const;
  void expire_at(SessionId session, Tracked& tracked, Instant when);

  Duration tick_time_;
  std::map<SessionId, Tracked> sessions_;
  std::map<Instant, std::set<SessionId>> by_expiry_;
};

}  // namespace squall::zookeeper
