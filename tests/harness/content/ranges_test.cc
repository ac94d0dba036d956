#include <gtest/gtest.h>

#include "core/base/random.h"
#include "core/base/run_map.h"
#include "sim/model/history.h"
#include "sim/verdict/impact/record_ledger.h"

namespace squall::scenarios {
namespace {

TEST(RunMap, AgreesWithAnArrayAndJoinsEqualNeighbours) {
  Random random{1};
  RunMap<std::uint64_t> runs;
  std::vector<std::uint64_t> plain(41);
  for (int step = 0; step < 3'000; ++step) {
    const auto from = static_cast<std::int64_t>(random.below(30));
    const auto to = from + static_cast<std::int64_t>(random.below(11));
    const std::uint64_t value = random.below(3);
    runs.set(from, to, value);
    std::fill(plain.begin() + from, plain.begin() + to, value);
    std::size_t changes = 0;
    for (std::size_t at = 0; at < 40; ++at) {
      const std::size_t probe = at * 7 % 40;
      ASSERT_EQ(runs.at(static_cast<std::int64_t>(probe)), plain[probe]);
      changes += plain[at] != plain[at + 1] ? 1U : 0U;
    }
    ASSERT_EQ(runs.run_count(), changes);
  }
}

constexpr std::int64_t trillion = 1'000'000'000'000;

TEST(HistoryRanges, VerifiedFilesCoverOnlyTheirOwnPreloadedRecords) {
  PartitionHistory history{"t", 0};
  history.note_preload({.batches = 100}, Instant{});
  history.note_verified_preload(10, 60);
  EXPECT_EQ(history.slot(9).flags, Slot::acknowledged);
  EXPECT_EQ(history.slot(59).flags, Slot::acknowledged | Slot::swept);
  EXPECT_EQ(history.slot(60).flags, Slot::acknowledged);
}

TEST(LedgerRanges, AnElectionLosesOnlyTheEndOfARange) {
  PartitionHistory history{"t", 0};
  history.note_preload({.batches = trillion}, Instant{});
  RecordLedger ledger{history.records()};
  ledger.elected({Instant{}, NodeId{1}}, true, 0);
  ledger.log_ends(NodeId{1}, trillion, Instant{});
  ledger.preloaded(trillion, Instant{});
  ledger.elected({.at = Instant{}, .leader = NodeId{2}, .epoch = 1, .start = 500, .last_epoch = 0}, true, 0);
  EXPECT_EQ(ledger.lost(), 0);
  ledger.log_ends(NodeId{1}, 500, Instant{});
  history.note_verified_preload(0, 500);
  ledger.fully_read(0, Instant{});
  ASSERT_EQ(ledger.lost_ranges().size(), 1U);
  const Loss loss = ledger.lost_ranges().front().loss;
  EXPECT_EQ(loss.records, trillion - 500);
  EXPECT_EQ(loss.first_offset, 500);
  EXPECT_EQ(loss.last_offset, trillion - 1);
}

}  // namespace
}  // namespace squall::scenarios
