// Recovery while a fault lasts. A late cluster is one whose servers run with longer timeouts than the check assumes.
#include <gmock/gmock.h>

#include "sim/features/records/record_clients.h"
#include "tests/harness/service/service_fixture.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;

std::string lasting_fault(const std::string& kind, const std::string& keys) {
  return "[[fault]]\nat = '900ms'\n" + kind + " = { for = '1h', " + keys + " }\n";
}

std::string findings_with_timeout(const std::string& key, int real_ms, const std::string& faults, int controllers = 1) {
  const std::string config =
      "controller.quorum.election.timeout.ms = 200, controller.quorum.election.backoff.max.ms = 100, " + key;
  CalmRun calm{
      {.config = config + " = " + std::to_string(real_ms), .rate = "'5/s'", .faults = faults, .controllers = controllers}};
  calm.pretend({.config = config + " = 1000", .controllers = controllers});
  calm.pass(controllers == 1 ? 4s : 9s);
  return calm.counts("recovers_during_fault").compared == 0 ? "not compared" : calm.findings();
}

TEST(RecoveryDuringFault, SilentFollowerMustLeaveTheIsr) {
  const std::string follower = "'in_sync_follower(orders/0)'";
  for (const std::string& fault : {lasting_fault("pause", "node = " + follower), lasting_fault("crash", "node = " + follower),
                                   lasting_fault("partition", "from = 'leader(orders/0)', to = " + follower)}) {
    EXPECT_EQ(findings_with_timeout("replica.lag.time.max.ms", 1'000, fault), "") << fault;
    EXPECT_THAT(findings_with_timeout("replica.lag.time.max.ms", 5'000, fault), testing::HasSubstr("keeps it in the ISR"))
        << fault;
  }
}

TEST(RecoveryDuringFault, LeaderWithoutControllerNeedNotShrinkTheIsr) {
  const std::string fault = lasting_fault("partition", "from = 'leader(orders/0)', to = 'all.servers'");
  EXPECT_EQ(findings_with_timeout("replica.lag.time.max.ms", 1'000, fault), "not compared");
}

TEST(RecoveryDuringFault, SilentLeaderMustBeReplaced) {
  for (const std::string& fault : {lasting_fault("pause", "node = 'leader(orders/0)'"),
                                   lasting_fault("partition", "from = 'leader(orders/0)', to = 'all.servers'")}) {
    EXPECT_EQ(findings_with_timeout("broker.session.timeout.ms", 1'000, fault), "") << fault;
    EXPECT_THAT(findings_with_timeout("broker.session.timeout.ms", 5'000, fault), testing::HasSubstr("still leads orders/0"))
        << fault;
  }
}

TEST(RecoveryDuringFault, SilentControllerMustBeReplacedIfAMajorityIsIntact) {
  const std::string key = "controller.quorum.fetch.timeout.ms";
  const std::string pause = lasting_fault("pause", "node = 'controller.active'");
  EXPECT_EQ(findings_with_timeout(key, 1'000, pause, 3), "");
  EXPECT_THAT(findings_with_timeout(key, 20'000, pause, 3), testing::HasSubstr("none of them is elected"));
  EXPECT_EQ(findings_with_timeout(key, 1'000, pause, 2), "not compared");
}

TEST(DiskBacklog, CountsOnlyBurstsThatMayStillBeQueued) {
  DiskBacklog backlog;
  const auto sample = [&](Duration now, Duration work) {
    backlog.sample(Instant{now}, std::array{MachineWork::Device{.time = work}});
  };
  sample(0ms, 5'000ms);
  sample(100ms, 5'010ms);
  EXPECT_EQ(backlog.since(Instant{}), 0ms);
  sample(200ms, 5'810ms);
  sample(300ms, 5'910ms);
  EXPECT_EQ(backlog.since(Instant{999ms}), 900ms);
  EXPECT_EQ(backlog.since(Instant{1'000ms}), 100ms);
  EXPECT_EQ(backlog.since(Instant{1'100ms}), 0ms);
}

TEST(RecoveryProbe, WritesNoKeyTwiceAfterALostResponse) {
  CalmRun calm{{.config = "log.cleanup.policy = 'compact'", .rate = "'20/s'\nkeys = 1\nrecords = 1"}};
  std::int64_t last_offset = 0;
  calm.run.hooks.on_event([&](const runtime::ProductEvent& event) {
    if (event.name != runtime::EventName::records_appended || event.text("partition") != "orders-0") return;
    if (std::exchange(last_offset, event.number("last").value_or(0)) == 0)
      calm.target.fault_injector()->reset_connections(calm.cluster.control, event.node,
                                                      calm.target.record_fault("reset", "probe"));
  });
  const ClientId probe = calm.model.next_client;
  const std::array partitions{calm.model.history.partition_id("orders", 0)};
  EXPECT_TRUE(calm.run.driver.run_control_task("probe", 5s, [&](runtime::World& world, Instant deadline) {
    probe_partitions(calm.cluster, calm.model, calm.features.records.checks(), world, partitions, deadline,
                     [](const PartitionHistory&, bool worked) { EXPECT_TRUE(worked); });
  }));
  EXPECT_EQ(last_offset, 2);
  EXPECT_EQ(calm.model.history.partition(partitions[0]).sent(probe), 2U);
}

}  // namespace
}  // namespace squall::scenarios
