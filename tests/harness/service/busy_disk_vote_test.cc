#include <array>

#include "tests/harness/service/service_fixture.h"

namespace squall::scenarios {
namespace {

TEST(BusyDiskVote, OnlyALongRecentBurstOnTheVotersOwnDiskExplainsAPreVote) {
  using namespace std::chrono_literals;
  CalmRun calm;
  const auto explains = [&](std::string_view role, std::size_t busy_node, Duration burst, Duration later) {
    std::array<DiskBacklog, 2> disks;
    for (const Duration work : {Duration{}, burst})
      disks.at(busy_node).sample(calm.cluster.now(), std::array{MachineWork::Device{.time = work}});
    const std::array fields{runtime::EventField{"role", role}};
    runtime::ProductEvent event = calm.event(runtime::EventName::quorum_role_changed, fields);
    event.at += later;
    return is_pre_vote_behind_busy_disk(calm.cluster, event, disks);
  };
  EXPECT_TRUE(explains("prospective", 0, 1500ms, 2s));
  EXPECT_TRUE(explains("follower", 0, 1500ms, 4s));
  EXPECT_FALSE(explains("prospective", 0, 1499ms, 2s));
  EXPECT_FALSE(explains("prospective", 0, 1500ms, 3500ms));
  EXPECT_FALSE(explains("prospective", 1, 1500ms, 2s));
  for (const char* role : {"candidate", "leader", "resigned", "unattached"}) EXPECT_FALSE(explains(role, 0, 10s, 2s)) << role;
}

}  // namespace
}  // namespace squall::scenarios
