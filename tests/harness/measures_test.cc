// What is measured over virtual time: histograms, series, and how partitions fare.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/features/replication/partition_health.h"
#include "sim/targets/sim/run_scenario.h"
#include "sim/verdict/histogram.h"
#include "sim/verdict/series.h"

namespace squall::scenarios {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::Pair;

TEST(Histogram, KnowsATimeToAQuarterOfItself) {
  for (std::int64_t us = 0; us < 100'000; ++us) {
    const std::int64_t bound = Histogram::bound(microseconds{us});
    ASSERT_GT(bound, us);
    ASSERT_LE(bound, us + us / 4 + 1);
    ASSERT_EQ(Histogram::bound(microseconds{bound - 1}), bound) << "the last one of the same bucket";
  }
  Histogram histogram;
  for (const int ms : {1, 1, 1000}) histogram.add(milliseconds{ms});
  EXPECT_THAT(histogram.counts(), ElementsAre(Pair(1'024, 2), Pair(1'048'576, 1)));
}

TEST(SeriesSet, HasFewPointsHoweverLongItGoesOn) {
  const Instant begun{seconds{5}};
  SeriesSet series{begun};
  series.tell("never", "", Joined::highest, 0, begun);
  for (int second = 1; second <= 300; ++second) {
    series.tell("records", "", Joined::summed, 10, begun + seconds{second});
    series.tell("lag", "readers", Joined::highest, second, begun + seconds{second});
  }
  EXPECT_EQ(series.step(), seconds{8});
  ASSERT_EQ(series.all().size(), 2U) << "what was always 0 is left out";
  const Series& records = series.all()[0];
  const Series& lag = series.all()[1];
  EXPECT_EQ(records.points.size(), 38U);
  EXPECT_EQ(records.points[0], 80) << "the eight seconds that end with the step";
  EXPECT_EQ(records.points[37], 40);
  EXPECT_EQ(lag.of, "readers");
  EXPECT_EQ(lag.points[0], 8);
  EXPECT_EQ(lag.points[37], 300);
}

constexpr NodeId left{1};
constexpr NodeId right{2};

raft::MetadataImage image_with(raft::TopicImage topic) {
  raft::MetadataImage image;
  image.topics.set("orders", std::make_shared<const raft::TopicImage>(std::move(topic)));
  return image;
}

raft::MetadataImage led_by(NodeId leader, const raft::NodeList& in_sync, Uuid id = {1, 1}) {
  raft::PartitionImage partition;
  partition.replicas = {left, right};
  partition.in_sync_replicas = in_sync;
  partition.leader = leader;
  raft::TopicImage topic{.name = "orders", .id = id, .partitions = {}};
  topic.partitions.push_back(std::move(partition));
  return image_with(std::move(topic));
}

TEST(PartitionHealthTest, APartitionHasNoLeaderFromWhenItIsDownUntilAnotherLeads) {
  PartitionHealth health{{"orders"}};
  const auto at = [](int ms) { return Instant{milliseconds{ms}}; };
  const raft::MetadataImage first = led_by(left, {left, right});
  health.look(&first, {left, right}, at(100));
  EXPECT_EQ(health.without_leader(), 0U);
  health.look(&first, {right}, at(200));
  EXPECT_EQ(health.without_leader(), 1U) << "nothing changed but who is up";
  EXPECT_EQ(health.under_replicated(), 0U);
  const raft::MetadataImage second = led_by(right, {right});
  health.look(&second, {right}, at(700));
  EXPECT_EQ(health.without_leader(), 0U);
  EXPECT_EQ(health.under_replicated(), 1U);
  EXPECT_THAT(health.gaps().counts(), ElementsAre(Pair(Histogram::bound(milliseconds{500}), 1)));
  health.look(nullptr, {}, at(800));
  health.look(nullptr, {}, at(1'800));
  EXPECT_EQ(health.without_leader(), 1U);
  EXPECT_EQ(health.gaps().counts().size(), 2U) << "the one that goes on counts, too";
}

TEST(PartitionHealthTest, ATopicThatIsGoneLacksNothing) {
  PartitionHealth health{{"orders"}};
  const raft::MetadataImage bad = led_by(no_node, {right});
  const raft::MetadataImage none;
  const raft::MetadataImage anew = led_by(left, {left, right}, {2, 2});
  for (const raft::MetadataImage* image : {&bad, &none, &bad, &anew}) {
    health.look(image, {left, right}, {});
    EXPECT_EQ(health.without_leader(), image == &bad ? 1U : 0U);
    EXPECT_EQ(health.under_replicated(), image == &bad ? 1U : 0U);
  }
}

// Whoever knew that the topic was widened is down.
TEST(PartitionHealthTest, WhatAnOlderImageHasNotHeardOfLacksNothing) {
  PartitionHealth health{{"orders"}};
  const raft::MetadataImage narrow = led_by(left, {left, right});
  raft::TopicImage topic = *narrow.find("orders");
  raft::PartitionImage added = topic.partitions.front();
  added.leader = no_node;
  added.in_sync_replicas = {right};
  topic.partitions.push_back(added);
  const raft::MetadataImage wide = image_with(std::move(topic));
  for (const raft::MetadataImage* image : {&narrow, &wide, &narrow, &wide}) {
    health.look(image, {left, right}, {});
    EXPECT_EQ(health.without_leader(), image == &wide ? 1U : 0U);
    EXPECT_EQ(health.under_replicated(), image == &wide ? 1U : 0U);
  }
}

TEST(MeasuresOfARun, ABrokerThatDiesShowsInAllOfThem) {
  constexpr std::string_view text = R"toml(
title = "x"
[cluster]
brokers = 3
controllers = 1
config = { "offsets.topic.num.partitions" = 3 }
[[topic]]
name = "orders"
partitions = 6
replication = 3
[[workload]]
produce = "orders"
rate = "200/s"
[[workload]]
consume = "orders"
group = "billing"
clients = 2
work = "2ms"
[[workload]]
name = "slow"
consume = "orders"
think = "3s"
[[fault]]
at = "8s"
crash = { node = "leader(orders/0)", for = "15s" }
[run]
duration = "25s"
heal = "5s"
)toml";
  const auto scenario = parse_scenario(text, "x.toml", "x");
  ASSERT_TRUE(scenario.has_value()) << scenario.error().to_string();
  const auto result = run_scenario(*scenario, {});
  ASSERT_TRUE(result.has_value()) << result.error().to_string();
  EXPECT_EQ(result->verdict, Verdict::held) << (result->findings.empty() ? "" : result->findings[0].what);

  std::vector<std::string> told;
  for (const Series& one : result->series.all()) {
    told.push_back(one.name + " " + one.of);
    EXPECT_LE(one.points.size(), SeriesSet::points_max);
  }
  EXPECT_THAT(told, testing::UnorderedElementsAre("acknowledged ", "without leader ", "under-replicated ", "rebalancing ",
                                                  "lag billing", "lag slow", "produce latency ms ", "client errors ",
                                                  "without preferred leader "));
  std::uint64_t acknowledged = 0;
  for (const auto& [below_us, count] : result->latencies.histogram.counts()) acknowledged += count;
  EXPECT_EQ(acknowledged, static_cast<std::uint64_t>(result->latencies.count));
  ASSERT_FALSE(result->without_leader.counts().empty());
  EXPECT_LT(result->without_leader.counts().rbegin()->first, 15'000'000) << "others have led before it was back";
  ASSERT_EQ(result->faults.size(), 1U);
  EXPECT_EQ(result->faults[0].kind, "crash");
  EXPECT_EQ(result->faults[0].struck.at(0).what, "broker");
}

}  // namespace
}  // namespace squall::scenarios
