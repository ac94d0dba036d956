#include "broker/zookeeper/ensemble/leader/session_tracker.h"

namespace squall::zookeeper {

SessionTracker::SessionTracker(Duration tick_time, const Sessions& sessions, Instant now) : tick_time_{tick_time} {
  for (const auto& [id, session] : sessions) open(id, std::chrono::milliseconds{session.timeout_ms}, no_server, now);
}

Instant SessionTracker::tick_after(Instant time) const {
  const Duration since = time.time_since_epoch();
  return Instant{(since / tick_time_ + 1) * tick_time_};
}

void SessionTracker::expire_at(SessionId session, Tracked& tracked, Instant when) {
  if (tracked.expires == when) return;
  const auto bucket = by_expiry_.find(tracked.expires);
  if (bucket != by_expiry_.end()) {
    bucket->second.erase(session);
    if (bucket->second.empty()) by_expiry_.erase(bucket);
  }
  tracked.expires = when;
  by_expiry_[when].insert(session);
}

void SessionTracker::open(SessionId session, Duration timeout, ServerId owner, Instant now) {
  Tracked& tracked = sessions_[session];
  tracked.timeout = timeout;
  tracked.owner = owner;
  expire_at(session, tracked, tick_after(now + timeout));
}

void SessionTracker::touch(SessionId session, Instant now) {
  const auto found = sessions_.find(session);
  if (found != sessions_.end()) expire_at(session, found->second, tick_after(now + found->second.timeout));
}

ErrorCode SessionTracker::check(SessionId session, ServerId from) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return ErrorCode::session_expired;
  if (found->second.owner == no_server) found->second.owner = from;
  return found->second.owner == from ? ErrorCode::ok : ErrorCode::session_moved;
}

void SessionTracker::close(SessionId session) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  const auto bucket = by_expiry_.find(found->second.expires);
  bucket->second.erase(session);
  if (bucket->second.empty()) by_expiry_.erase(bucket);
  sessions_.erase(found);
}

std::vector<SessionId> SessionTracker::expired(Instant now) const {
  std::vector<SessionId> ended;
  for (const auto& [when, sessions] : by_expiry_) {
    if (when > now) break;
    ended.insert(ended.end(), sessions.begin(), sessions.end());
  }
  return ended;
}

}  // namespace squall::zookeeper
