// An ephemeral znode is there as long as the session that made it, and no longer.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

class EphemeralsEndWithSessions final : public ZnodeCheck {
 public:
  EphemeralsEndWithSessions()
      : ZnodeCheck("ephemerals_end_with_sessions", "An ephemeral znode exists until its session ends, and no longer.") {}

  // Acknowledged; nobody deletes it.
  void created(const std::string& path, zookeeper::SessionId session, zookeeper::Zxid zxid);
  // It has expired, or its client asks to close it: from now on its znodes may be gone.
  void ending(zookeeper::SessionId session) { sessions_[session].over = true; }
  // The client was told that it was closed by this zxid.
  void closed(zookeeper::SessionId session, zookeeper::Zxid zxid);

  // All ephemeral znodes below `parent`, by a server that had applied `shown`.
  void listed(const std::string& parent, const std::set<std::string>& paths, zookeeper::Zxid shown, Instant at);
  // The same, after all clients have ended and so much time that their sessions must have, too.
  void left(const std::set<std::string>& paths, Instant at);

 private:
  struct Session {
    std::map<std::string, zookeeper::Zxid> znodes;  // since when
    std::optional<zookeeper::Zxid> closed;
    bool over = false;
  };
  std::map<zookeeper::SessionId, Session> sessions_;
};

}  // namespace squall::scenarios
