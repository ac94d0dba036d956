// Whole runs with storage faults: what the brokers detect, and which checks stay on.
#include <algorithm>
#include <cstdint>
#include <string>

#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

std::uint64_t comparisons_of(const RunResult& run, std::string_view name) {
  const auto check = std::ranges::find(run.checks, name, &CheckResult::name);
  return check == run.checks.end() ? 0 : static_cast<std::uint64_t>(check->compared);
}

std::vector<std::string> subjects_waived_for(const RunResult& run, std::string_view check) {
  std::vector<std::string> subjects;
  for (const Waiver& waiver : run.impact.waived) {
    if (std::ranges::count(waiver.checks, check) > 0) subjects.push_back(waiver.subject);
  }
  return subjects;
}

TEST(DamageRun, CorruptFollowerIsCheckedAgainAfterItsRepair) {
  Incident incident{.cluster = kraft_mode +
                               "\nconfig.squall.log.scrub.interval.ms = 300\n"
                               "config.replica.high.watermark.checkpoint.interval.ms = 300"};
  const Played intact{incident};
  incident.rest = fault_at("1s", "bit_rot = { node = 'follower(orders/0)', file = 'segment', field = 'records' }");
  const Played damaged{incident};
  EXPECT_THAT(subjects_waived_for(damaged, "isr_has_committed"),
              testing::ElementsAre(testing::StartsWith("orders/0 on node ")));
  EXPECT_EQ(damaged.emitters(runtime::EventName::log_repaired, "orders-0", "flipped").size(), 1U);
  // A follower that stayed exempt would miss about 40% of these.
  EXPECT_GT(10 * comparisons_of(damaged, "logs_never_diverge"), 8 * comparisons_of(intact, "logs_never_diverge"));
}

TEST(DamageRun, FlippedBitOnALeaderWithTheDefaultScrubberCostsNoRecord) {
  for (const std::string& mode : {kraft_mode, zookeeper_mode}) {
    const Played run{{.cluster = mode,
                      .rest = fault_at("1s", "bit_rot = { node = 'leader(orders/0)', file = 'segment', field = 'records' }"),
                      .seconds = 3}};
    EXPECT_EQ(run.emitters(runtime::EventName::log_repaired, "orders-0", "is restarted").size(), 1U);
    EXPECT_EQ(run.tally.records_excused, 1U) << "until its repair";
    EXPECT_GE(comparisons_of(run, "acknowledged_survive"), run.tally.records_acked);
  }
}

TEST(DamageRun, LeaderRepairsUncommittedBatchesThatAFollowerNeeds) {
  // The high watermark stops with the follower, and cannot move again until that follower has copied the corrupt batches.
  const Played run{
      {.cluster = kraft_mode + "\nconfig.squall.log.scrub.interval.ms = 500\nconfig.replica.lag.time.max.ms = 1000",
       .topic = "replication = 3\nconfig.min.insync.replicas = 3",
       .producer = "rate = '20/s'\nacks = '1'",
       .rest = fault_at("500ms", "restart = { node = 'follower(orders/0)', for = '3s' }") +
               fault_at("3s", "bit_rot = { node = 'leader(orders/0)', file = 'segment', field = 'records', flips = 4 }"),
       .seconds = 7}};
  const auto count = [&](runtime::EventName name) { return std::ranges::count(run.traced, name, &TracedEvent::name); };
  EXPECT_GE(count(runtime::EventName::log_damaged), 3);
  EXPECT_EQ(count(runtime::EventName::log_repaired), 1) << "all are in one segment";
  EXPECT_EQ(count(runtime::EventName::records_lost), 0);
}

TEST(DamageRun, FollowerRepairsManyCorruptBaseOffsets) {
  const Played run{
      {.cluster = kraft_mode + "\nconfig.squall.log.scrub.interval.ms = 300",
       .rest = fault_at("1s", "bit_rot = { node = 'follower(orders/0)', file = 'segment', field = 'offset', flips = 20 }"),
       .seconds = 2}};
  EXPECT_EQ(run.emitters(runtime::EventName::log_repaired, "orders-0", "flipped").size(), 1U);
}

TEST(DamageRun, PhantomWriteWaivesOnlyTheReplicaThatItHits) {
  const Played run{{.cluster = kraft_mode + "\nconfig.metadata.max.idle.interval.ms = 0",
                    .rest = "[[topic]]\nname = 'idle'\nreplication = 3\npartitions = 3\n" +
                            fault_at("3s", "phantom_write = { node = 'follower(orders/0)', writes = 1 }"),
                    .seconds = 4}};
  // The final shutdown may elect the damaged follower, which waives its whole partition.
  const std::vector<std::string> subjects = subjects_waived_for(run, "isr_has_committed");
  EXPECT_THAT(subjects, testing::Contains(testing::StartsWith("orders/0 on node ")));
  EXPECT_THAT(subjects, testing::Each(testing::StartsWith("orders/0")));
  EXPECT_THAT(subjects_waived_for(run, "acknowledged_survive"), testing::IsEmpty());
}

TEST(DamageRun, ReplicaIsCheckedAgainOnceTheScrubberHasRepairedAPhantomWrite) {
  Incident incident{.cluster = kraft_mode +
                               "\nconfig.metadata.max.idle.interval.ms = 0\nconfig.squall.log.scrub.interval.ms = 300\n"
                               "config.replica.high.watermark.checkpoint.interval.ms = 5000",
                    .seconds = 12};
  const Played intact{incident};
  incident.rest = fault_at("5500ms", "phantom_write = { node = 'follower(orders/0)', writes = 1 }");
  const Played hidden{incident};
  EXPECT_LT(10 * comparisons_of(hidden, "logs_never_diverge"), 9 * comparisons_of(intact, "logs_never_diverge"))
      << "the page cache hides the lost write from the scrubber";
  incident.rest += fault_at("6s", "drop_cache = { node = 'all.brokers' }");
  const Played damaged{incident};
  EXPECT_EQ(damaged.emitters(runtime::EventName::log_repaired, "orders-0", "silently drops").size(), 1U);
  EXPECT_THAT(subjects_waived_for(damaged, "acknowledged_survive"), testing::IsEmpty());
  EXPECT_GT(10 * comparisons_of(damaged, "logs_never_diverge"), 9 * comparisons_of(intact, "logs_never_diverge"));
}

TEST(DamageRun, ScrubberStartsWithoutAHighWatermarkCheckpoint) {
  const Played run{{.cluster = kraft_mode + "\nconfig.squall.log.scrub.interval.ms = 300\n"
                                            "config.replica.high.watermark.checkpoint.interval.ms = 3600000",
                    .rest = fault_at("1s", "bit_rot = { node = 'follower(orders/0)', file = 'segment', field = 'records' }"),
                    .seconds = 3}};
  EXPECT_EQ(run.emitters(runtime::EventName::log_repaired, "orders-0", "flipped").size(), 1U);
}

TEST(DamageRun, RefilledReplicaIsCompleteAfterAPowerCut) {
  const std::string power_cut = "[[fault]]\non = { event = 'log-repaired' }\npower_cut = { for = '5s', node = ";
  const Played run{{.cluster = kraft_mode + R"toml(
config.squall.log.scrub.interval.ms = 3000
config.replica.high.watermark.checkpoint.interval.ms = 500
config.log.cleaner.backoff.ms = 200
config.broker.session.timeout.ms = 2000
config.broker.heartbeat.interval.ms = 300)toml",
                    .rest = R"toml(
[[topic]]
name = "users"
partitions = 1
replication = 3
config = { "min.insync.replicas" = 3, "cleanup.policy" = "compact", "segment.bytes" = 4096, "min.cleanable.dirty.ratio" = "0.01" }
[[workload]]
table = "users"
keys = 10
rate = "20/s"
request_timeout = "2s"
)toml" + fault_at("1500ms", "bit_rot = { node = 'leader(users/0)', file = 'segment', field = 'records', flips = 8 }") +
                            power_cut + "'in_sync_follower(users/0)' }\n" + power_cut + "'leader(users/0)' }\n",
                    .seconds = 10}};
  EXPECT_EQ(run.emitters(runtime::EventName::log_repaired, "users-0", "flipped").size(), 1U);
  EXPECT_THAT(run.emitters(runtime::EventName::log_damaged, "accept-loss --config FILE --partition users-0", "flipped"),
              testing::IsEmpty());
}

TEST(DamageRun, StartMissesALogThatWasNeverFlushed) {
  const Played run{{.rest = fault_at("6s", "lose_file = { node = 'broker.2', file = 'partition' }") +
                            fault_at("6001ms", "crash = { node = 'broker.2', for = '100ms' }"),
                    .seconds = 7}};
  EXPECT_THAT(run.emitters(runtime::EventName::log_damaged, "directory-missing", "loses"), testing::ElementsAre("broker-2"));
}

}  // namespace
}  // namespace squall::scenarios
