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
              testing::ElementsAre(testing::StartsWith("orders-0 on broker-")));
  EXPECT_EQ(damaged.emitters(runtime::EventName::log_repaired, "orders-0", "flipped").size(), 1U);
  // A follower that stayed exempt would miss about 40% of these.
  EXPECT_GT(10 * comparisons_of(damaged, "logs_never_diverge"), 8 * comparisons_of(intact, "logs_never_diverge"));
}

TEST(DamageRun, PhantomWriteWaivesOnlyTheReplicaThatItHits) {
  const Played run{{.cluster = kraft_mode + "\nconfig.metadata.max.idle.interval.ms = 0",
                    .rest = "[[topic]]\nname = 'idle'\nreplication = 3\npartitions = 3\n" +
                            fault_at("3s", "phantom_write = { node = 'follower(orders/0)', writes = 1 }"),
                    .seconds = 4}};
  // The final shutdown may elect the damaged follower, which waives its whole partition.
  const std::vector<std::string> subjects = subjects_waived_for(run, "isr_has_committed");
  EXPECT_THAT(subjects, testing::Contains(testing::StartsWith("orders-0 on broker-")));
  EXPECT_THAT(subjects, testing::Each(testing::StartsWith("orders-0")));
  EXPECT_THAT(subjects_waived_for(run, "acknowledged_survive"), testing::Each("orders/0"));
}

TEST(DamageRun, StartMissesALogThatWasNeverFlushed) {
  const Played run{{.rest = fault_at("6s", "lose_file = { node = 'broker.2', file = 'partition' }") +
                            fault_at("6001ms", "crash = { node = 'broker.2', for = '100ms' }"),
                    .seconds = 7}};
  EXPECT_THAT(run.emitters(runtime::EventName::log_damaged, "directory-missing", "loses"), testing::ElementsAre("broker-2"));
}

}  // namespace
}  // namespace squall::scenarios
