// Which records flush.ms guarantees at a power cut, if the flush timer was stopped or delayed before it.
#include <gtest/gtest.h>

#include <chrono>

#include "sim/model/atlas.h"
#include "tests/harness/fake_view.h"
#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

// Broker 1 has the only in-sync replica. Record n is acknowledged at second n, and is guaranteed 2 s later.
struct AtlasFlushTest : testing::Test {
  AtlasFlushTest() {
    view.view->in_sync = {broker};
    atlas.look_through(view);
    PartitionHistory& partition = histories.partition(id);
    for (int offset = 0; offset < 30; ++offset) {
      partition.note(offset, 0, partition.next_sequence(0), Slot::acknowledged);
      partition.note_acknowledged_until(at(offset), offset + 1);
    }
    atlas.look(at(0));
  }

  static Instant at(int second) { return Instant{std::chrono::seconds{second}}; }
  std::int64_t last_guaranteed_at_power_cut(int second) {
    atlas.struck(Harm::unsynced, broker, at(second));
    return histories.partition(id).excused_from() - 1;
  }

  static constexpr NodeId broker{1};
  Scenario scenario = Incident{.cluster = kraft_mode + "\nconfig.log.flush.scheduler.interval.ms = 100",
                               .topic = "replication = 3\nconfig.flush.ms = 900"}
                          .parse()
                          .value();
  Plan plan = make_plan(scenario, 1);
  CheckList checks;
  History histories;
  FakeView view;
  Atlas atlas{plan, histories, checks};
  PartitionId id = histories.partition_id("orders", 0);
};

TEST_F(AtlasFlushTest, TimeSinceTheFirstCrashDoesNotCount) {
  atlas.flushes_stopped(broker, at(10));
  atlas.flushes_stopped(broker, at(15));
  EXPECT_EQ(last_guaranteed_at_power_cut(20), 8);
}

TEST_F(AtlasFlushTest, RecoveryRestoresTheGuarantee) {
  atlas.flushes_stopped(broker, at(10));
  atlas.flushes_resumed(broker);
  EXPECT_EQ(last_guaranteed_at_power_cut(20), 18);
}

TEST_F(AtlasFlushTest, CrashOfAnotherBrokerChangesNothing) {
  atlas.flushes_stopped(NodeId{2}, at(10));
  EXPECT_EQ(last_guaranteed_at_power_cut(20), 18);
}

TEST_F(AtlasFlushTest, DelayBeforeACrashStillCountsAfterALaterDelay) {
  atlas.slowed(at(5), at(9));
  atlas.flushes_stopped(broker, at(10));
  atlas.slowed(at(15), at(16));
  EXPECT_EQ(last_guaranteed_at_power_cut(20), 3);
}

TEST_F(AtlasFlushTest, DelaysAreJoinedOnlyIfNoFlushFitsBetweenThem) {
  atlas.slowed(at(4), at(8));
  atlas.slowed(at(10), at(14));
  atlas.slowed(at(15), at(19));
  EXPECT_EQ(last_guaranteed_at_power_cut(20), 8);
}

TEST(FlushTimerRun, PowerCutBeforeLogRecoveryMayLoseWhatACrashLeftUnflushed) {
  const Played run{{.cluster = kraft_mode +
                               "\nconfig.log.flush.scheduler.interval.ms = 100\n"
                               "config.broker.session.timeout.ms = 1000\nconfig.broker.heartbeat.interval.ms = 200",
                    .topic = "replication = 1\nconfig.flush.ms = 1000",
                    .rest = fault_at("3500ms", "crash = { node = 'all.brokers', for = '3s' }") +
                            "[[fault]]\non = { disk = 'any', during = 'start-up' }\ntimes = 3\n"
                            "power_cut = { node = 'event.node', for = '100ms', kept = 0, torn = 0 }\n"}};
  EXPECT_GT(run.tally.records_excused, 0U);
  const auto waiver = std::ranges::find(run.impact.waived, std::string_view{"last_copy_lost_power"}, &Waiver::rule);
  ASSERT_NE(waiver, run.impact.waived.end());
  for (const WaiverRecord& loss : waiver->records)
    EXPECT_GT(loss.scope.offsets.from, 20) << "the records from before 1.4 s are guaranteed";
}

}  // namespace
}  // namespace squall::scenarios
