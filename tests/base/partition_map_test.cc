#include "core/base/partition_map.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "core/base/random.h"

namespace squall {
namespace {

using Place = std::pair<std::string, std::int32_t>;
using Found = std::vector<std::pair<Place, int>>;

TEST(PartitionMap, DoesWhatAMapOfPairsDoes) {
  Random random{11};
  PartitionMap<std::string, int> partitions;  // 0 is none
  std::map<Place, int> pairs;
  for (int step = 1; step <= 5'000; ++step) {
    const std::string topic(1, static_cast<char>('a' + random.below(4)));
    const auto number = static_cast<std::int32_t>(random.below(topic == "a" ? 20 : 1'200)) - 10;
    const PartitionIndex partition{number};
    if (random.below(5) < 3) {
      partitions.set(topic, partition, step);
      pairs[{topic, number}] = step;
    } else {
      partitions.erase(topic, partition);
      pairs.erase({topic, number});
    }
    ASSERT_EQ(partitions.size(), pairs.size());
    ASSERT_EQ(partitions.contains(topic, partition), pairs.contains({topic, number}));
    const auto first = pairs.lower_bound({topic, -1'000});
    const bool is_there = first != pairs.end() && first->first.first == topic;
    ASSERT_EQ(partitions.any_of(topic), is_there ? first->second : 0);
  }
  Found found;
  Found of_one;
  const auto into = [](Found& list) {
    return [&list](const std::string& topic, PartitionIndex partition, int value) {
      list.push_back({{topic, partition.value()}, value});
    };
  };
  partitions.for_each(into(found));
  EXPECT_EQ(found, Found(pairs.begin(), pairs.end()));
  partitions.for_each_of("b", into(of_one));
  EXPECT_EQ(of_one, Found(pairs.lower_bound({"b", -1'000}), pairs.lower_bound({"c", -1'000})));
  EXPECT_FALSE(of_one.empty());
}

TEST(PartitionMap, APartitionThatIsFarFromTheOthersTakesNoRoomForThoseBetween) {
  PartitionMap<std::string, int> partitions;
  const PartitionIndex last{2'147'483'647};
  partitions.set("topic", last, 7);
  partitions.set("topic", PartitionIndex{0}, 8);
  EXPECT_EQ(partitions.get("topic", last), 7);
  EXPECT_EQ(partitions.get("topic", PartitionIndex{2'147'483'646}), 0);
  EXPECT_EQ(partitions.size(), 2U);
}

TEST(PartitionMap, WhatIsSetToNoneIsGone) {
  PartitionMap<std::string, int> partitions;
  partitions.set("topic", PartitionIndex{3}, 1);
  partitions.set("topic", PartitionIndex{3}, 0);
  EXPECT_TRUE(partitions.empty());
  EXPECT_EQ(partitions.any_of("topic"), 0);
}

}  // namespace
}  // namespace squall
