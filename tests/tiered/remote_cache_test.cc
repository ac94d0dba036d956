// The pure parts of reads from remote storage.
#include "broker/tiered/read/remote_cache.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "broker/tiered/read/timestamp_search.h"
#include "core/base/crc32c.h"
#include "core/protocol/record_batch_builder.h"

namespace squall::broker {
namespace {

// Offsets 100 to 115 in four blocks of two batches of two records.
struct RemoteBlocks : testing::Test {
  static constexpr std::array<std::int64_t, 16> timestamps{10, 20, 30, 25, 90, 40, 50, 60, 70, 90, 15, 80, 81, 82, 83, 84};

  RemoteBlocks() {
    for (std::size_t at = 0; at < timestamps.size(); at += 4) {
      const std::size_t position = data.size();
      add_batch(at);
      add_batch(at + 2);
      const ByteView bytes = ByteView{data}.subspan(position);
      index.blocks.push_back({.base_offset = Offset{100 + static_cast<std::int64_t>(at)},
                              .max_timestamp_ms = std::ranges::max(std::span{timestamps}.subspan(at, 4)),
                              .position = static_cast<std::uint32_t>(position),
                              .bytes = static_cast<std::uint32_t>(bytes.size()),
                              .crc = crc32c(bytes)});
    }
    segment.start_offset = Offset{100};
    segment.end_offset = Offset{116};
  }

  void add_batch(std::size_t at) {
    protocol::RecordBatchBuilder builder;
    builder.start({.base_offset = Offset{100 + static_cast<std::int64_t>(at)}, .partition_leader_epoch = LeaderEpoch{3}});
    builder.append(timestamps.at(at), {}, {});
    builder.append(timestamps.at(at + 1), {}, {});
    const ByteView bytes = builder.finish();
    data.insert(data.end(), bytes.begin(), bytes.end());
  }

  [[nodiscard]] BlockRun plan(std::int64_t offset, std::int64_t stop = 116, std::uint64_t bytes = 1U << 20U) const {
    return plan_block_run(segment, index, Offset{offset}, Offset{stop}, bytes);
  }

  // The first offset of the slice or -1, and where the next read continues.
  using Sliced = std::pair<std::int64_t, std::int64_t>;
  [[nodiscard]] Sliced slice(std::int64_t from, std::uint64_t bytes, std::int64_t bound, bool min_one) const {
    const BlockRun run = plan(104);
    const BatchSlice found = slice_batches(run, ByteView{data}.subspan(run.position()), Offset{from},
                                           {.max_bytes = bytes, .upper_bound = Offset{bound}, .min_one_message = min_one});
    return {found.bytes.empty() ? -1 : protocol::RecordBatchView{found.bytes}.base_offset().value(), found.next.value()};
  }

  [[nodiscard]] std::int64_t find(TimestampSearch search, std::int64_t from = 100, std::int64_t to = 116) const {
    // The last block comes first: the order must not matter.
    for (auto block = index.blocks.rbegin(); block != index.blocks.rend(); ++block) {
      EXPECT_TRUE(search.scan(ByteView{data}.subspan(block->position, block->bytes), Offset{from}, Offset{to}));
    }
    return search.result().value_or(log::TimestampOffset{}).offset.value();
  }

  ByteBuffer data;
  SegmentIndex index;
  RemoteSegment segment;
};

TEST_F(RemoteBlocks, ARunHasAtLeastOneBlockAndEndsAtItsLimits) {
  EXPECT_EQ(plan(105).from, Offset{104});
  EXPECT_EQ(plan(105).to, Offset{116});
  EXPECT_EQ(plan(105, 109).to, Offset{112});
  EXPECT_EQ(plan(105, 116, 0).to, Offset{108});
  EXPECT_EQ(plan(100, 116, index.blocks[2].position).to, Offset{108});
}

TEST_F(RemoteBlocks, EveryFlippedByteFailsItsBlock) {
  const BlockRun run = plan(100);
  EXPECT_EQ(count_intact_blocks(run, data), 4U);
  for (std::size_t block = 0; block < index.blocks.size(); ++block) {
    for (std::uint8_t& byte : MutableBytes{data}.subspan(index.blocks[block].position, index.blocks[block].bytes)) {
      byte ^= 1U;
      ASSERT_EQ(count_intact_blocks(run, data), block);
      byte ^= 1U;
    }
  }
}

TEST_F(RemoteBlocks, ASliceHasWholeBatchesWithinTheLimits) {
  EXPECT_EQ(slice(107, 10'000, 200, false), Sliced(106, 116));
  EXPECT_EQ(slice(107, 10'000, 111, false), Sliced(106, 110));
  EXPECT_EQ(slice(107, 10, 200, true), Sliced(106, 108));
  EXPECT_EQ(slice(107, 10, 200, false), Sliced(-1, 107));
  segment.end_offset = Offset{130};  // the last offsets have no records
  EXPECT_EQ(slice(120, 10'000, 200, true), Sliced(-1, 130));
}

TEST_F(RemoteBlocks, AbortedTransactionsAreThoseThatOverlapTheRead) {
  index.aborted = {{ProducerId{1}, Offset{90}, Offset{103}, Offset{101}},
                   {ProducerId{2}, Offset{104}, Offset{105}, Offset{101}},
                   {ProducerId{3}, Offset{101}, Offset{112}, Offset{113}},
                   {ProducerId{1}, Offset{113}, Offset{114}, Offset{115}}};
  const BlockRun run = plan(104, 108);
  EXPECT_EQ(run.aborted.size(), 2U);
  std::vector<log::AbortedTransaction> aborted;
  EXPECT_TRUE(add_aborted(run.aborted, Offset{106}, Offset{116}, Offset{108}, aborted));
  ASSERT_EQ(aborted.size(), 1U);
  EXPECT_EQ(aborted[0].producer_id, ProducerId{3});
  // That marker was lost in an unclean election, so later segments decide.
  aborted.clear();
  EXPECT_FALSE(add_aborted(run.aborted, Offset{106}, Offset{112}, Offset{108}, aborted));
  EXPECT_TRUE(aborted.empty());
}

TEST_F(RemoteBlocks, ASearchFindsTheFirstMatchInItsRange) {
  EXPECT_EQ(find(TimestampSearch::first_at_or_after(26)), 102);
  EXPECT_EQ(find(TimestampSearch::first_at_or_after(26), 103), 104);
  EXPECT_EQ(find(TimestampSearch::first_at_or_after(91)), -1);
  EXPECT_EQ(find(TimestampSearch::largest(std::nullopt)), 104);
  EXPECT_EQ(find(TimestampSearch::largest(std::nullopt), 105, 109), 108);
  EXPECT_EQ(find(TimestampSearch::largest(log::TimestampOffset{90, Offset{200}, LeaderEpoch{4}})), 104);
  EXPECT_EQ(find(TimestampSearch::largest(log::TimestampOffset{91, Offset{200}, LeaderEpoch{4}})), 200);
}

struct RemoteCaching : testing::Test {
  static constexpr Uuid segment{1, 1};

  // Ten offsets.
  CacheRef add(std::int64_t from, std::uint64_t bytes, Urgency urgency = Urgency::demanded) {
    auto entry = std::make_shared<CacheEntry>();
    entry->key = {segment, CachedPart::blocks, Offset{from}};
    entry->run.to = Offset{from + 10};
    cache.add(entry, bytes, urgency, now);
    return entry;
  }
  CacheRef load(std::int64_t from, std::uint64_t bytes, Urgency urgency = Urgency::demanded) {
    CacheRef entry = add(from, bytes, urgency);
    EXPECT_EQ(cache.start_next(now), entry);
    cache.finish(*entry, bytes, now);
    return entry;
  }
  bool has(std::int64_t offset) { return cache.find_blocks(segment, Offset{offset}, now) != nullptr; }

  RemoteCache cache{100};
  Instant now{};
};

TEST_F(RemoteCaching, EvictsTheLeastRecentlyUsedOfWhatWasRead) {
  const CacheRef first = load(0, 40);
  cache.release(*first);
  cache.release(*load(10, 40));
  cache.want(first, Urgency::demanded, now);
  (void)load(20, 40);
  EXPECT_TRUE(has(9));
  EXPECT_FALSE(has(10));
  EXPECT_EQ(cache.bytes(), 80U);
}

TEST_F(RemoteCaching, ADownloadWaitsUntilUnreadDataIsReadOrAbandoned) {
  const CacheRef first = load(0, 60);
  const CacheRef second = add(10, 60);
  const CacheRef third = add(20, 500);
  EXPECT_EQ(cache.start_next(now), nullptr);
  cache.release(*first);
  ASSERT_EQ(cache.start_next(now), second);
  cache.finish(*second, 60, now);
  EXPECT_EQ(cache.start_next(now), nullptr);
  now += RemoteCache::contested_reservation;
  EXPECT_EQ(cache.next_start(), now);
  EXPECT_EQ(cache.start_next(now), third);  // larger than the cache, and alone in it
  EXPECT_EQ(cache.bytes(), 500U);
}

TEST_F(RemoteCaching, ReadAheadLeavesHalfOfTheCacheAndComesLast) {
  (void)load(0, 30, Urgency::read_ahead);
  const CacheRef ahead = add(10, 30, Urgency::read_ahead);
  const CacheRef demanded = add(20, 30);
  EXPECT_EQ(cache.start_next(now), demanded);
  EXPECT_EQ(cache.start_next(now), nullptr);
  cache.want(ahead, Urgency::demanded, now);
  EXPECT_EQ(cache.start_next(now), ahead);
}

TEST_F(RemoteCaching, ForgetsFailuresAndAbandonedRequests) {
  load(0, 10)->failure = RemoteFailure{};
  (void)add(10, 95, Urgency::read_ahead);
  EXPECT_TRUE(has(0));
  now += RemoteCache::failure_kept;
  EXPECT_FALSE(has(0));
  EXPECT_TRUE(has(10));
  now += RemoteCache::reservation;
  EXPECT_EQ(cache.start_next(now), nullptr);
  EXPECT_FALSE(has(10));
  EXPECT_EQ(cache.bytes(), 0U);
}

}  // namespace
}  // namespace squall::broker
