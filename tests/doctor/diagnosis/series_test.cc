#include <gtest/gtest.h>

#include <cmath>

#include "tools/doctor/model/series_set.h"

namespace squall::doctor {
namespace {

Series series_with(std::initializer_list<Sample> samples) {
  Series series{{}};
  for (const Sample& sample : samples) series.append(sample.time_ms, sample.value);
  return series;
}

TEST(Series, RejectsSamplesThatAreOutOfOrderOrNotFinite) {
  Series series = series_with({{1000, 1}});
  EXPECT_FALSE(series.append(1000, 2));
  EXPECT_FALSE(series.append(2000, NAN));
  EXPECT_FALSE(series.append(INT64_MAX, 2));
  EXPECT_EQ(series.size(), 1U);
}

TEST(Series, RunOfEqualValuesKeepsItsGap) {
  const std::vector<TimeMs> times{0, 1000, 2000, 3000, 9000, 10'000, 11'000};
  Series series{{}};
  for (const TimeMs time_ms : times) series.append(time_ms, 7);
  std::vector<TimeMs> stored;
  for (const Sample& sample : series.samples()) stored.push_back(sample.time_ms);
  EXPECT_EQ(stored, times);
  EXPECT_EQ(series.mean({4000, 8000}), std::nullopt);
  EXPECT_EQ(series.at(5000), 7);
}

TEST(Series, EveryWindowSelectsExactlyItsSamples) {
  Series series{{}};
  for (TimeMs i = 0; i < 20; ++i) series.append(10 * i + i % 3, i < 12 ? 0 : static_cast<double>(i));
  const auto times_in = [](const std::vector<Sample>& samples, Window window) {
    std::vector<TimeMs> times;
    for (const Sample& sample : samples) {
      if (sample.time_ms >= window.from_ms && sample.time_ms <= window.to_ms) times.push_back(sample.time_ms);
    }
    return times;
  };
  for (TimeMs from_ms = -40; from_ms < 210; ++from_ms) {
    const Window window{from_ms, from_ms + 35};
    EXPECT_EQ(times_in(series.samples(window), {0, 1000}), times_in(series.samples(), window)) << from_ms;
    EXPECT_NEAR(series.increase({-50, from_ms}).value_or(0) + series.increase({from_ms, 250}).value_or(0), 19, 1e-9);
  }
}

TEST(Series, DecreaseOfACounterIsAReset) {
  const Series series = series_with({{0, 100}, {1000, 110}, {2000, 4}, {3000, 14}});
  EXPECT_EQ(series.increase({0, 3000}), 24);
  EXPECT_EQ(series.resets(), 1U);
}

TEST(Series, RateCoversOnlyTheTimeBetweenSamples) {
  const Series series = series_with({{10'000, 0}, {20'000, 50}});
  EXPECT_EQ(series.rate({0, 60'000}), 5);
  EXPECT_EQ(series.increase({15'000, 60'000}), 25);
  EXPECT_EQ(series.rate({20'000, 60'000}), std::nullopt);
}

TEST(SeriesSet, OrderOfLabelsAndEmptyLabelsDoNotMatter) {
  SeriesSet set;
  set.add("m", {{"a", "1"}, {"b", "2"}}, 0, 1);
  set.add("m", {{"b", "2"}, {"c", ""}, {"a", "1"}}, 1000, 2);
  set.add("m", {{"a", "2"}, {"b", "1"}}, 0, 3);
  EXPECT_EQ(set.size(), 2U);
  EXPECT_EQ(set.select("m", {{"a", "1"}}).at(0)->size(), 2U);
}

TEST(SeriesSet, DropBeforeForgetsSeriesThatHaveEnded) {
  SeriesSet set;
  set.add("old", {}, 0, 1);
  set.add("new", {}, 0, 1);
  set.add("new", {}, 2000, 1);
  set.drop_before(1000);
  EXPECT_FALSE(set.has("old"));
  EXPECT_EQ(set.window()->from_ms, 2000);
}

}  // namespace
}  // namespace squall::doctor
