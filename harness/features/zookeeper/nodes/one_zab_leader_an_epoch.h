// Of each epoch of an ensemble at most one server leads: by what servers do, and by whom they follow.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

class OneZabLeaderAnEpoch final : public ZnodeCheck {
 public:
  OneZabLeaderAnEpoch() : ZnodeCheck("one_zab_leader_an_epoch", "A ZooKeeper ensemble has at most one leader per epoch.") {}

  // `server` holds `leader` (perhaps itself) for the leader of `epoch`.
  void leads(std::string_view server, std::int64_t epoch, std::int64_t leader, Instant at);

 private:
  std::map<std::int64_t, std::int64_t> leaders_;
};

}  // namespace squall::scenarios
