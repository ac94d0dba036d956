#include "core/client/partitioner.h"

#include <gtest/gtest.h>

#include <array>

namespace squall::client {
namespace {

PartitionLoad idle_partition(std::size_t) { return {}; }

TEST(Partitioner, JavaSwitchesAfterOneBatchOrTwoWhileABatchIsOpen) {
  for (const bool is_open : {false, true}) {
    Random random{1};
    StickyPartition sticky;
    const auto next = [&] {
      return sticky.by_bytes(
          1'000'000, 100, 1'000, [&](std::size_t) { return PartitionLoad{.has_open_batch = is_open}; }, random);
    };
    const std::size_t first = next();
    int records = 1;
    while (next() == first) ++records;
    EXPECT_EQ(records, is_open ? 20 : 10);
  }
}

TEST(Partitioner, JavaPrefersShortQueuesAndAvoidsPartitionsWithoutALeader) {
  const std::array<PartitionLoad, 4> loads{{{true, 0}, {true, 3}, {true, 1}, {false, 0}}};
  std::array<int, 4> counts{};
  Random random{1};
  StickyPartition sticky;
  for (int record = 0; record < 8'000; ++record)
    ++counts[sticky.by_bytes(4, 1, 1, [&](std::size_t at) { return loads[at]; }, random)];
  EXPECT_NEAR(counts[0], 4'000, 200);
  EXPECT_NEAR(counts[1], 1'000, 200);
  EXPECT_NEAR(counts[2], 3'000, 200);
  EXPECT_EQ(counts[3], 0);
}

TEST(Partitioner, LibrdkafkaSwitchesByTimeAndHashesWithCrc32) {
  Random random{1};
  StickyPartition sticky;
  const auto at = [&](int ns) {
    return sticky.by_time(1'000'000, Instant{Duration{ns}}, Duration{10}, idle_partition, random);
  };
  const std::size_t first = at(0);
  EXPECT_EQ(at(9), first);
  EXPECT_NE(at(10), first);
  EXPECT_EQ(partition_for_key_crc32(as_bytes("123456789"), 1'000'000), PartitionIndex{780'262});  // 0xcbf43926
}

}  // namespace
}  // namespace squall::client
