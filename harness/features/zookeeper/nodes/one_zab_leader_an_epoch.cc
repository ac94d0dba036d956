#include "harness/features/zookeeper/nodes/one_zab_leader_an_epoch.h"

namespace squall::scenarios {

void OneZabLeaderAnEpoch::leads(std::string_view server, std::int64_t epoch, std::int64_t leader, Instant at) {
  if (destroyed() || leader <= 0) return;
  count();
  const auto [known, first] = leaders_.try_emplace(epoch, leader);
  if (first || known->second == leader) return;
  violated(at, fmt::format("in epoch {} {} reports server {} as leader, but server {} was the leader", epoch, server, leader,
                           known->second));
}

}  // namespace squall::scenarios
