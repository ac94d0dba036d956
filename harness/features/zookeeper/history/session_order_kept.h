// What one session sends is carried out in that order, and time never goes back for it, whichever server it is connected to.
#pragma once

#include <map>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

class SessionOrderKept final : public ZnodeCheck {
 public:
  SessionOrderKept()
      : ZnodeCheck("session_order_kept",
                   "A session's writes are applied in order, and no response is older than the previous one.") {}

  // Told in the order in which the session sent its requests. `zxid` is the write's own, or the last one that a read could see.
  void answered(zookeeper::SessionId session, zookeeper::Zxid zxid, bool wrote, Instant at);

 private:
  struct Last {
    zookeeper::Zxid shown{};
    zookeeper::Zxid written{};
  };
  std::map<zookeeper::SessionId, Last> sessions_;
};

}  // namespace squall::scenarios
