// Time limits that start again for a backlog or an overload, and the stalls that still miss them.
#include "sim/engine/saturation.h"
#include "sim/features/records/backlog_watch.h"
#include "sim/runner/scale/scale_down.h"
#include "sim/scenario/plan/freeze.h"
#include "tests/harness/operator/incident.h"
#include "tests/harness/service/loaded_run.h"

namespace squall::scenarios {
namespace {

// A consumer has begun to read 200 GB.
struct BackfillRun : LoadedRun {
  static Scenario scaled(const std::string& group) {
    const Incident incident{.cluster = kraft_mode + "\nhardware = 'cloud-ssd'",
                            .topic = "preload = '200GB'",
                            .producer = "rate = '20MB/s'\nrecord_size = 1000",
                            .consumer = "from = 'earliest'\nstart = '7999ms'\n" + group};
    return scale_down(freeze(incident.parse().value(), 1), 20'000);
  }
  explicit BackfillRun(const std::string& group) : LoadedRun{scaled(group)} {
    target.set_data_timed(true);
    pass(std::chrono::seconds{10});
  }
  void stop_for_good(const ServerNode& server) { (void)target.simulation().node(server.node).pause(); }
};

constexpr std::array backfill_checks{std::pair{"group = 'g'", "delivered_at_least_once"}, std::pair{"", "stays_available"}};

TEST(InsideWaiver, backlog_unread) {
  for (const auto& [group, check] : backfill_checks) {
    BackfillRun backfill{group};
    backfill.phases.recover();
    backfill.phases.end_workloads();
    EXPECT_EQ(backfill.findings(), "");
    EXPECT_GT(backfill.counts(check).waived, 0U);
  }
}

TEST(OutsideWaiver, backlog_unread) {
  for (const auto& [group, check] : backfill_checks) {
    BackfillRun backfill{group};
    backfill.phases.recover();
    backfill.model.quiet.close();  // only the time limit may notice the stall
    backfill.run.hooks.on(
        RunStage::writers_stop,
        [&] {
          backfill.target.after(std::chrono::seconds{10}, [&] {
            for (ServerNode& server : backfill.cluster.servers) backfill.stop_for_good(server);
          });
        },
        Turn::late);
    backfill.phases.end_workloads();
    EXPECT_THAT(backfill.findings(), testing::StartsWith(check));
  }
}

// A quota holds the consumer to 100 kB/s. The check is told of another quota, as if the broker throttled it needlessly.
TEST(BacklogPace, AReaderFailsOnlyIfItIsFarSlowerThanTheScenarioAllows) {
  for (const auto& [group, check] : backfill_checks) {
    for (const auto& [stated_quota, fails] : {std::pair{400'000, false}, std::pair{1'600'000, true}}) {
      const Incident incident{
          .topic = "preload = '200MB'",
          .producer = "rate = '20/s'\nrecord_size = 1000",
          .consumer = "from = 'earliest'\nuser = 'u'\nquota.consumer_byte_rate = 100000\n" + std::string{group},
          .rest = "[security]"};
      LoadedRun backfill{incident.parse().value()};
      backfill.phases.recover();
      backfill.cluster.plan.workloads.back().quota.front().second = Value::fixed(stated_quota, Unit::bytes);
      backfill.phases.end_workloads();
      EXPECT_EQ(backfill.findings().substr(0, backfill.findings().find(':')), fails ? check : "") << stated_quota;
    }
  }
}

TEST(BacklogPace, APartitionThatStandsStillIsAwaitedAndACrawlIsAStall) {
  const auto unread = [](std::int64_t first, std::int64_t second) {
    return UnreadOffsets{{{"t", PartitionIndex{0}}, {first, 1'000}}, {{"t", PartitionIndex{1}}, {second, 1'000}}};
  };
  EXPECT_EQ(backlog_pace(unread(0, 0), unread(5, 5), 10, 100), BacklogPace::outlasts_run);
  EXPECT_EQ(backlog_pace(unread(0, 0), unread(5, 5), 10, 2'000), BacklogPace::advancing);
  EXPECT_EQ(backlog_pace(unread(0, 0), unread(10, 0), 10, 100), BacklogPace::advancing);
  EXPECT_EQ(backlog_pace(unread(0, 0), unread(5, 4), 10, 100), BacklogPace::stalled);
}

TEST(Overload, ABrokerThatStaysDownFailsTheRecoveryOnceTheLoadHasEnded) {
  BackfillRun backfill{"stop = '100s'"};
  backfill.model.quiet.close();
  const NodeId leader = backfill.cluster.view().partition("orders", 0).value().leader;
  backfill.run.hooks.on(RunStage::before_recovery, [&] {
    backfill.stop_for_good(backfill.cluster.servers.at(leader == NodeId{1} ? 1 : 0));
    backfill.pass(std::chrono::seconds{12});
  });
  backfill.phases.recover();
  EXPECT_TRUE(backfill.cluster.load_shed_at.has_value());
  EXPECT_THAT(backfill.findings(), testing::StartsWith("recovers"));
}

TEST(Overload, ADeviceWithLittleDataIsBusyButNotSaturated) {
  Saturation saturation;
  MachineWork work{};
  const auto stored = [] { return std::int64_t{100}; };
  (void)saturation.sample({}, work, 1'000, stored);
  work.cpu_per_core = std::chrono::milliseconds{100};
  const Saturation::Load load = saturation.sample(Instant{std::chrono::milliseconds{100}}, work, 1'000, stored);
  EXPECT_TRUE(load.is_busy);
  EXPECT_EQ(load.busy_device, "");
}

TEST(Overload, NeedsBusyHardwareAndData) {
  const auto busy_device = [](std::int64_t bytes, std::int64_t cpu_ms) {
    Saturation saturation;
    MachineWork work{};
    const auto stored = [] { return std::int64_t{100}; };
    (void)saturation.sample({}, work, 1'000, stored);
    work.network_in.bytes = bytes;
    work.cpu_per_core = std::chrono::milliseconds{cpu_ms};
    return saturation.sample(Instant{std::chrono::milliseconds{100}}, work, 1'000, stored).busy_device;
  };
  EXPECT_EQ(busy_device(1'000, 50), "CPU");
  EXPECT_EQ(busy_device(1'000, 49), "");
  EXPECT_EQ(busy_device(999, 100), "");
  EXPECT_EQ(busy_device(5'000, 100), "CPU");
  EXPECT_EQ(busy_device(5'050, 100), "") << "a loop moves more than the data explains";
}

}  // namespace
}  // namespace squall::scenarios
