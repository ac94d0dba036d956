// What the checks of an ensemble share: they judge by zxid, the order of all writes, and are void once a fault has destroyed
// what was stored, for then that order may begin anew.
#pragma once

#include <fmt/format.h>

#include <string>

#include "harness/verdict/check.h"
#include "zookeeper/wire/types.h"

namespace squall::scenarios {

// As ZooKeeper's own logs write it.
[[nodiscard]] inline std::string show(zookeeper::Zxid zxid) { return fmt::format("{:#x}", zxid.value()); }
[[nodiscard]] inline std::string show(zookeeper::SessionId session) { return fmt::format("session {:#x}", session.value()); }

class ZnodeCheck : public Check {
 public:
  using Check::Check;
  void forget_all() { destroyed_ = true; }
  [[nodiscard]] bool destroyed() const { return destroyed_; }

 private:
  bool destroyed_ = false;
};

}  // namespace squall::scenarios
