#include "harness/features/zookeeper/history/ephemerals_end_with_sessions.h"

namespace squall::scenarios {

void EphemeralsEndWithSessions::created(const std::string& path, zookeeper::SessionId session, zookeeper::Zxid zxid) {
  if (!destroyed()) sessions_[session].znodes.emplace(path, zxid);
}

void EphemeralsEndWithSessions::closed(zookeeper::SessionId session, zookeeper::Zxid zxid) {
  sessions_[session].closed = zxid;
  sessions_[session].over = true;
}

void EphemeralsEndWithSessions::listed(const std::string& parent, const std::set<std::string>& paths, zookeeper::Zxid shown,
                                       Instant at) {
  if (destroyed()) return;
  for (const auto& [id, session] : sessions_) {
    for (const auto& [path, since] : session.znodes) {
      if (path.compare(0, path.rfind('/'), parent) != 0) continue;
      const bool there = paths.contains(path);
      if (!session.over && since <= shown) {
        count();
        if (!there) violated(at, fmt::format("{} is missing at {}, but {} is still open", path, show(shown), show(id)));
      } else if (session.closed && *session.closed <= shown) {
        count();
        if (there)
          violated(at,
                   fmt::format("{} exists at {}, but {} was closed at {}", path, show(shown), show(id), show(*session.closed)));
      }
    }
  }
}

void EphemeralsEndWithSessions::left(const std::set<std::string>& paths, Instant at) {
  if (destroyed()) return;
  count();
  if (!paths.empty()) violated(at, fmt::format("{} still exists, but all sessions have ended", *paths.begin()));
}

}  // namespace squall::scenarios
