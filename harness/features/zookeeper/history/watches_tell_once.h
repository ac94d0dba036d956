// Who watches a znode is told of its next change once, and before any answer shows it what has changed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "harness/features/zookeeper/history/znode_check.h"
#include "zookeeper/wire/session.h"

namespace squall::scenarios {

enum class Watched : std::uint8_t { data, children };

class WatchesTellOnce final : public ZnodeCheck {
 public:
  WatchesTellOnce()
      : ZnodeCheck("watches_tell_once",
                   "A watch fires exactly once, on the next change, before any response shows that change.") {}

  // An answer showed the znode (or its list of children) as it was last changed at `changed`; not there: Zxid{}. `watch`: the
  // request has set one.
  void read(zookeeper::SessionId session, Watched what, const std::string& path, zookeeper::Zxid changed, bool watch,
            Instant at);
  void told(zookeeper::SessionId session, const zookeeper::WatcherEvent& event);
  // A notification that no watch of the session waited for.
  void unasked(zookeeper::SessionId session, const zookeeper::WatcherEvent& event, Instant at);
  // The session is over: nobody tells it anything.
  void ended(zookeeper::SessionId session);

 private:
  using Watch = std::tuple<zookeeper::SessionId, Watched, std::string>;
  std::map<Watch, zookeeper::Zxid> watches_;  // and what was seen when they were set
};

}  // namespace squall::scenarios
