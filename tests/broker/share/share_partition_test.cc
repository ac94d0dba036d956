// The delivery state of a share partition, together with the store that outlives its leader.
#include "broker/share/core/share_partition.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "broker/share/core/state_store.h"

namespace squall::broker::share {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;
using Deliveries = std::vector<std::array<std::int64_t, 3>>;  // first, last, count

struct SharePartitionTest : testing::Test {
  SharePartitionTest() { EXPECT_EQ(store.initialize(key, 1, 0, 0), ErrorCode::none); }

  Deliveries fetch(std::string_view member, std::int64_t records = 100, bool is_exact = false) {
    Deliveries deliveries;
    const auto from = partition.next_offset(settings);
    if (!from) return deliveries;
    const auto first = std::ranges::find_if(log, [&](const LogBatch& one) { return one.last >= *from; });
    for (const StateBatch& one :
         partition.acquire({MemberId{member}, records, INT32_MAX, is_exact}, *from, {first, log.end()}, settings, now))
      deliveries.push_back({one.first, one.last, one.deliveries});
    return deliveries;
  }
  ErrorCode acknowledge(std::string_view member, std::vector<Acknowledgement> runs) {
    return partition.acknowledge(MemberId{member}, runs, settings, now);
  }
  void persist() {
    const Progress change = partition.unstored();
    ASSERT_EQ(store.write(key, 1, leader_epoch, change, 0), ErrorCode::none);
    partition.stored(partition.version(), change.start);
  }
  // The coordinator fails over too, and replays its log.
  void fail_over() {
    ASSERT_EQ(store.claim(key, ++leader_epoch, 0), ErrorCode::none);
    StateStore successor{{}};
    for (const CoordinatorRecord& record : store.take_records()) successor.replay(record.key, record.value);
    partition = SharePartition{successor.find(key)->progress, 0, settings.delivery_limit};
  }

  ShareKey key{"workers", Uuid{1, 2}, 0};
  StateStore store{{.updates_per_snapshot = 2}};
  GroupSettings settings;
  std::int32_t leader_epoch = 0;
  Instant now{1s};
  std::vector<LogBatch> log{{0, 3}, {4, 7}};
  SharePartition partition{{.start = 0}, 0, settings.delivery_limit};
};

TEST_F(SharePartitionTest, AcquiresWholeBatchesUnlessTheLimitIsExact) {
  EXPECT_EQ(fetch("a", 1), (Deliveries{{0, 3, 1}}));
  EXPECT_EQ(fetch("b", 1, true), (Deliveries{{4, 4, 1}}));
  EXPECT_EQ(fetch("c"), (Deliveries{{5, 7, 1}}));
  EXPECT_EQ(fetch("d"), Deliveries{});
}

TEST_F(SharePartitionTest, AppliesAllAcknowledgementsOrNone) {
  (void)fetch("a", 1);
  (void)fetch("b", 1);
  EXPECT_EQ(acknowledge("a", {{0, 3}, {4, 4}}), ErrorCode::invalid_record_state);
  EXPECT_EQ(partition.start(), 0);
  EXPECT_EQ(acknowledge("a", {{0, 3}}), ErrorCode::none);
  EXPECT_EQ(partition.start(), 4);
}

TEST_F(SharePartitionTest, DeliversAReleasedRecordOnlyAfterItsCountIsStored) {
  (void)fetch("a");
  EXPECT_EQ(acknowledge("a", {{2, 2, AcknowledgeType::release}}), ErrorCode::none);
  EXPECT_EQ(fetch("b"), Deliveries{});
  persist();
  EXPECT_EQ(fetch("b"), (Deliveries{{2, 2, 2}}));
}

TEST_F(SharePartitionTest, ARenewalPostponesTheExpiry) {
  (void)fetch("a");
  now += 20s;
  EXPECT_EQ(acknowledge("a", {{0, 3, AcknowledgeType::renew}}), ErrorCode::none);
  partition.expire_locks(settings, now += 10s);
  persist();
  EXPECT_EQ(fetch("b"), (Deliveries{{4, 7, 2}}));
  EXPECT_EQ(acknowledge("a", {{4, 7}}), ErrorCode::invalid_record_state);
}

TEST_F(SharePartitionTest, TheNextLeaderKeepsAcknowledgementsAndCounts) {
  (void)fetch("a");
  for (const Acknowledgement& one :
       {Acknowledgement{0, 1}, {3, 3, AcknowledgeType::release}, {4, 5}, {6, 6, AcknowledgeType::reject}}) {
    EXPECT_EQ(acknowledge("a", {one}), ErrorCode::none);
    persist();
  }
  fail_over();
  EXPECT_EQ(fetch("b"), (Deliveries{{2, 2, 1}, {3, 3, 2}, {7, 7, 1}}));
  EXPECT_EQ(store.write(key, 1, leader_epoch - 1, {.start = 8}, 0), ErrorCode::fenced_leader_epoch);
  EXPECT_EQ(store.write(key, 0, leader_epoch, {.start = 8}, 0), ErrorCode::fenced_state_epoch);
}

TEST_F(SharePartitionTest, APoisonRecordReachesTheLimitAlone) {
  settings.dead_letter_topic = "dlq.jobs";
  for (Deliveries got = fetch("a"); !got.empty(); got = fetch("a")) {
    const bool crashes = got[0][0] <= 2 && got[0][1] >= 2;
    EXPECT_EQ(acknowledge("a", {{got[0][0], got[0][1], crashes ? AcknowledgeType::release : AcknowledgeType::accept}}),
              ErrorCode::none);
    persist();
  }
  fail_over();
  EXPECT_EQ(partition.next_dead_letters().value_or(DeadLetters{}).batch, (StateBatch{2, 2, RecordState::archiving, 5}));
  partition.finish_dead_letters(2, 2);
  EXPECT_EQ(partition.start(), 8);
}

TEST_F(SharePartitionTest, SkipsAbortedBatchesAndCompactedOffsets) {
  log = {{0, 3, false}, {6, 7}};
  EXPECT_EQ(fetch("a"), (Deliveries{{6, 7, 1}}));
  EXPECT_EQ(partition.start(), 6);
}

TEST_F(SharePartitionTest, TheWindowOpensWhenTheStartIsStored) {
  settings.locks_max = 4;
  EXPECT_EQ(fetch("a"), (Deliveries{{0, 3, 1}}));
  EXPECT_EQ(acknowledge("a", {{0, 3}}), ErrorCode::none);
  EXPECT_EQ(fetch("a"), Deliveries{});
  persist();
  EXPECT_EQ(fetch("a"), (Deliveries{{4, 7, 1}}));
}

}  // namespace
}  // namespace squall::broker::share
