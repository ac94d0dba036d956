#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>

#include "core/base/random.h"
#include "tools/doctor/outlook/baseline.h"
#include "tools/doctor/outlook/forecast.h"
#include "tools/doctor/outlook/rebalance.h"

namespace squall::doctor {
namespace {

constexpr double hour = 3'600;
constexpr AnomalyRule traffic_rule{.change_min = 10, .drops_count = true};

// Time 0 is a Monday's midnight. Working hours are busy, and Monday morning has a peak.
double usual_load(double time) {
  const double in_week = std::fmod(time, week_seconds);
  const double in_day = std::fmod(time, day_seconds);
  if (in_week >= 8 * hour && in_week < 11 * hour) return 5'000;
  return in_week < 5 * day_seconds && in_day >= 7 * hour && in_day < 19 * hour ? 1'000 : 200;
}

// With 20% of noise.
std::vector<TimedValue> load_between(double from, double to) {
  Random random{7};
  std::vector<TimedValue> points;
  for (int step = 0; from + step * history_step_seconds <= to; ++step) {
    const double time = from + step * history_step_seconds;
    points.push_back({time, usual_load(time) * (0.8 + static_cast<double>(random.below(400)) / 1'000)});
  }
  return points;
}

BaselineResult judged(double days_of_history, double now, double value) {
  return compare_with_baseline(load_between(now - days_of_history * day_seconds, now), now, value, traffic_rule);
}

constexpr double monday_peak = 8 * week_seconds + 9 * hour;
constexpr double sunday_night = 8 * week_seconds - hour;

TEST(Baseline, NoMomentOfAUsualWeekIsAnAnomaly) {
  const std::vector<TimedValue> history = load_between(0, 3 * week_seconds);
  for (const TimedValue& point : points_between(history, 2 * week_seconds, 3 * week_seconds)) {
    const BaselineResult result = compare_with_baseline(history, point.time, point.value, traffic_rule);
    EXPECT_EQ(result.kind, BaselineKind::weekly);
    EXPECT_FALSE(result.anomaly) << point.time;
  }
}

TEST(Baseline, MondaysPeakLoadIsAnAnomalyOnSundayNight) {
  for (const double days : {8, 15, 35}) {
    EXPECT_FALSE(judged(days, monday_peak, 5'000).anomaly) << days;
    const BaselineResult result = judged(days, sunday_night, 5'000);
    ASSERT_TRUE(result.anomaly) << days;
    EXPECT_NEAR(result.anomaly->expected, 200, 40);
    EXPECT_EQ(result.anomaly->baseline, days < 14 ? BaselineKind::daily : BaselineKind::weekly);
  }
}

TEST(Baseline, AWeekdaysLoadIsAnAnomalyAtTheWeekend) { EXPECT_TRUE(judged(15, sunday_night - 10 * hour, 1'000).anomaly); }

TEST(Baseline, APeakMayMoveByAnHour) { EXPECT_FALSE(judged(21, monday_peak - 2 * hour, 5'000).anomaly); }

TEST(Baseline, ADropCountsOnlyIfTheRuleSaysSo) {
  const double now = monday_peak + day_seconds + 4 * hour;
  const std::vector<TimedValue> history = load_between(now - 3 * week_seconds, now);
  EXPECT_LT(compare_with_baseline(history, now, 0, traffic_rule).anomaly.value().deviations, 0);
  EXPECT_FALSE(compare_with_baseline(history, now, 0, {.change_min = 10, .drops_count = false}).anomaly);
}

TEST(Baseline, AnEarlierIncidentDoesNotBecomeUsual) {
  std::vector<TimedValue> history = load_between(sunday_night - 3 * week_seconds, sunday_night);
  for (TimedValue& point : history) {
    if (std::abs(point.time - (sunday_night - week_seconds)) < 3 * hour) point.value = 5'000;
  }
  EXPECT_TRUE(compare_with_baseline(history, sunday_night, 5'000, traffic_rule).anomaly);
}

TEST(Baseline, TwoDaysAreTooFew) {
  const BaselineResult result = judged(2.5, sunday_night, 5'000);
  EXPECT_EQ(result.kind, BaselineKind::none);
  EXPECT_FALSE(result.anomaly);
}

LagHistory lag_of(double (*lag)(double)) {
  LagHistory history{.lag = {}, .produced_per_second = 100};
  for (int time = 0; time <= 120; time += 2) history.lag.push_back({static_cast<double>(time), lag(time)});
  return history;
}

TEST(LagForecast, TheTimeToZeroCountsFromThePeakAndFollowsTheSlowestPartition) {
  const LagHistory recovering = lag_of([](double time) { return time < 90 ? 100 * time : 9'000 - 50 * (time - 90); });
  const LagHistory fast = lag_of([](double time) { return 65'000 - 500 * time; });
  const LagForecast forecast = forecast_lag(std::vector{fast, recovering});
  EXPECT_EQ(forecast.trend, LagTrend::draining);
  EXPECT_NEAR(forecast.seconds_to_zero.value(), 150, 1);

  const LagForecast mixed = forecast_lag(std::vector{fast, lag_of([](double time) { return 20 * time; })});
  EXPECT_EQ(mixed.trend, LagTrend::growing);
  EXPECT_FALSE(mixed.seconds_to_zero);
}

TEST(LagForecast, ThePatternOfPeriodicCommitsIsNoTrend) {
  EXPECT_EQ(forecast_lag(std::vector{lag_of([](double time) { return 100 * std::fmod(time + 4, 5); })}).trend,
            LagTrend::caught_up);
  EXPECT_EQ(forecast_lag(std::vector{lag_of([](double time) { return 9'000 + 100 * std::fmod(time, 5); })}).trend,
            LagTrend::steady);
}

DiskForecast disk_with(double free_bytes, const std::vector<ReplicaGrowth>& replicas) {
  DiskForecast disk{.directory = "", .free_bytes = free_bytes, .total_bytes = 10'000};
  forecast_disk(disk, replicas);
  return disk;
}

TEST(DiskForecast, AReplicaStopsGrowingAtItsRetentionLimitPlusASegment) {
  const ReplicaGrowth by_time{500, 10, {.seconds = 100, .segment_bytes = 100}};  // 600 more bytes
  const ReplicaGrowth by_size{0, 1, {.bytes = 300, .segment_bytes = 100}};       // 400 more
  const ReplicaGrowth at_limit{5'000, 50, {.bytes = 300, .segment_bytes = 100}};
  const DiskForecast roomy = disk_with(2'000, {by_time, by_size, at_limit});
  EXPECT_FALSE(roomy.seconds_to_full);
  EXPECT_DOUBLE_EQ(roomy.final_used_bytes.value(), 9'000);
  EXPECT_DOUBLE_EQ(disk_with(800, {by_time, by_size, at_limit}).seconds_to_full.value(), 200);
  EXPECT_DOUBLE_EQ(disk_with(2'000, {by_time, {0, 2, {}}}).seconds_to_full.value(), 700);
}

TEST(NetworkForecast, TheWeeklyPeakGrowsToTheCapacity) {
  const auto forecast = [](double days, double growth_per_day) {
    std::vector<TimedValue> traffic = load_between(0, days * day_seconds);
    for (TimedValue& point : traffic) point.value = usual_load(point.time) + growth_per_day * point.time / day_seconds;
    NetworkForecast link{.direction = "in", .capacity_per_second = 10'000};
    forecast_network(link, traffic);
    return link.seconds_to_full;
  };
  EXPECT_NEAR(forecast(21.5, 50).value() / day_seconds, 78.5, 1);
  EXPECT_FALSE(forecast(21.5, 0));
  EXPECT_FALSE(forecast(7.5, 50));
}

using Racks = std::map<std::int32_t, std::string>;

std::vector<Placement> equal_partitions(int count, std::vector<std::int32_t> (*replicas)(int)) {
  std::vector<Placement> partitions;
  for (int index = 0; index < count; ++index)
    partitions.push_back({"t", index, replicas(index), replicas(index).front(), 100, 1});
  return partitions;
}

TEST(Rebalance, LeaderSkewIsFixedWithoutCopying) {
  const auto all_led_by_one = equal_partitions(9, [](int) { return std::vector{1, 2, 3}; });
  const RebalancePlan plan = plan_rebalance({{1, ""}, {2, ""}, {3, ""}}, all_led_by_one);
  EXPECT_EQ(plan.moves.size(), 6U);
  EXPECT_TRUE(std::ranges::all_of(plan.moves, &PlannedMove::leader_only));
  EXPECT_DOUBLE_EQ(plan.leader_skew_after, 1);
}

TEST(Rebalance, AnUnavoidableRemainderMovesNothing) {
  auto partitions = equal_partitions(4, [](int index) { return std::vector{1 + index % 3, 1 + (index + 1) % 3}; });
  partitions[0].written_per_second = 1.1;
  EXPECT_TRUE(plan_rebalance({{1, ""}, {2, ""}, {3, ""}}, partitions).moves.empty());
}

TEST(Rebalance, ANewBrokerGetsItsShareFromItsOwnRack) {
  const auto partitions =
      equal_partitions(12, [](int index) { return index % 2 == 0 ? std::vector{1, 2} : std::vector{2, 1}; });
  const RebalancePlan plan = plan_rebalance({{1, "a"}, {2, "b"}, {3, "b"}}, partitions);
  EXPECT_EQ(std::ranges::count(plan.moves, false, &PlannedMove::leader_only), 6);
  for (const PlannedMove& move : plan.moves) EXPECT_EQ(std::ranges::count(move.to, 1), 1);
}

TEST(Rebalance, RandomPlansAreValidAndNeedNoSecondCopy) {
  Random random{1};
  for (int round = 0; round < 40; ++round) {
    SCOPED_TRACE(round);
    const auto brokers = static_cast<std::int32_t>(3 + random.below(6));
    const auto rack_count = static_cast<std::int32_t>(1 + random.below(3));
    Racks racks;
    for (std::int32_t id = 0; id < brokers; ++id) racks[id] = std::to_string(id % rack_count);
    std::vector<Placement> partitions;
    for (std::int32_t index = 0; index < 60; ++index) {
      const auto first = static_cast<std::int32_t>(random.below(2));
      std::vector<std::int32_t> replicas{first, (first + 3) % brokers == first ? 2 : (first + 3) % brokers};
      partitions.push_back(
          {"t", index, replicas, first, static_cast<double>(random.below(100)), static_cast<double>(random.below(9))});
    }
    const RebalancePlan plan = plan_rebalance(racks, partitions);
    EXPECT_TRUE(std::ranges::is_partitioned(plan.moves, &PlannedMove::leader_only));
    EXPECT_LT(plan.leader_skew_after, plan.leader_skew_before);
    for (const PlannedMove& move : plan.moves) partitions.at(static_cast<std::size_t>(move.partition)).replicas = move.to;
    for (const Placement& partition : partitions) {
      ASSERT_EQ(partition.replicas.size(), 2U);
      EXPECT_NE(partition.replicas[0], partition.replicas[1]);
      EXPECT_EQ(racks.at(partition.replicas[0]) != racks.at(partition.replicas[1]), rack_count > 1);
    }
    EXPECT_TRUE(plan_rebalance(racks, partitions).moves.empty());
  }
}

}  // namespace
}  // namespace squall::doctor
