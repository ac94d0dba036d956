// The parts of the metrics that need no cluster. tests/tools/simulated_metrics_test.py checks the values of running nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "broker/metrics/metric_catalogue.h"
#include "broker/metrics/metrics_text.h"
#include "broker/metrics/traffic_metrics.h"
#include "broker/monitoring/offset_history.h"

namespace squall::broker {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

std::string family_lines(TrafficMetrics& traffic, std::string_view name, Instant now = {}) {
  runtime::MetricPage page;
  traffic.collect(page, now);
  return page.family(name).lines();
}

TEST(MetricsText, HistogramBucketsAreCumulativeAndIncludeTheirBound) {
  runtime::Metrics metrics;
  for (const Duration took : {Duration{50ms}, Duration{50ms} + 1ns, Duration{1min}}) metrics.machine().stalls.observe(took);
  const std::string text = metrics_text(metrics);
  EXPECT_THAT(text, HasSubstr("# TYPE squall_event_loop_stall_seconds histogram\n"));
  for (const char* line : {"_bucket{le=\"0.025\"} 0", "_bucket{le=\"0.05\"} 1", "_bucket{le=\"0.1\"} 2", "_bucket{le=\"30\"} 2",
                           "_bucket{le=\"+Inf\"} 3", "_sum 60.100000001", "_count 3"}) {
    EXPECT_THAT(text, HasSubstr(std::string{"\nsquall_event_loop_stall_seconds"} + line + "\n"));
  }
}

TEST(MetricsText, ACounterOfTimeIsExportedInSeconds) {
  runtime::Metrics metrics;
  metrics.counter("squall_broker_cleaner_busy_seconds_total").add(1'500'001);
  EXPECT_THAT(metrics_text(metrics), HasSubstr("\nsquall_broker_cleaner_busy_seconds_total 1.500001\n"));
}

TEST(MetricsText, ACollectorEndsWithItsHandle) {
  runtime::Metrics metrics;
  auto handle = metrics.add_collector([](runtime::MetricPage& page) { page.set("squall_node_ready", true); });
  EXPECT_THAT(metrics_text(metrics), HasSubstr("\nsquall_node_ready 1\n"));
  handle.reset();
  EXPECT_THAT(metrics_text(metrics), Not(HasSubstr("squall_node_ready")));
}

TEST(MetricsText, AFileBelongsToTheInnermostWatchedDirectory) {
  runtime::Metrics metrics;
  for (const char* directory : {"/data/meta", "/data", "/data"}) metrics.watch_directory(directory);
  EXPECT_EQ(metrics.disks().size(), 2U);
  EXPECT_EQ(metrics.disk_of("/data/meta/log").directory, "/data/meta");
  EXPECT_EQ(metrics.disk_of("/data/metadata").directory, "/data");
  EXPECT_EQ(metrics.disk_of("/data").directory, "/data");
  EXPECT_EQ(metrics.disk_of("/data2/log").directory, "");
}

TEST(MetricCatalogue, NamesAreUniqueAndOnlyCountersEndInTotal) {
  std::set<std::string_view> names;
  for (const MetricSection& section : metric_catalogue()) {
    for (const MetricFamily& family : section.families) {
      EXPECT_TRUE(names.insert(family.name).second) << family.name;
      EXPECT_EQ(family.name.ends_with("_total"), family.type == MetricType::counter) << family.name;
      EXPECT_EQ(family.help.find_first_of("\\\n|"), std::string_view::npos) << family.name;
    }
  }
}

TEST(MetricLabels, AnyBytesBecomeADistinctPrintableValue) {
  EXPECT_EQ(runtime::Labels{}.with("a", "x\"y\\ é").with("b", -1).text(), R"(a="x\"y\\ é",b="-1")");
  const std::string long_id(300, 'x');
  std::set<std::string> values;
  for (const std::string& id : {std::string{"\xff"}, std::string{"\xfe"}, std::string{"\\xff"}, std::string{"a\nb"},
                                std::string(1, '\0'), long_id + "1", long_id + "2", std::string(300, '\xff')}) {
    const std::string value = runtime::label_value(id);
    EXPECT_TRUE(values.insert(value).second) << value;
    EXPECT_THAT(value, testing::MatchesRegex("[[:print:]]+"));
    EXPECT_LE(value.size(), 256U);
    EXPECT_EQ(runtime::label_value(value), value);
  }
}

TEST(TrafficMetrics, ClientsOverTheLimitShareOneEntryUntilOthersExpire) {
  TrafficMetrics traffic;
  (void)traffic.connect("stays", {});
  for (std::size_t i = 0; i < TrafficMetrics::clients_max + 9; ++i) {
    TrafficMetrics::disconnect(traffic.connect(std::to_string(i), {}), {});
  }
  EXPECT_THAT(family_lines(traffic, "squall_client_connections_total"), HasSubstr("{client=\"(other)\"} 10\n"));
  const Instant later{TrafficMetrics::client_retention};
  (void)traffic.connect("new", later);
  EXPECT_EQ(family_lines(traffic, "squall_client_connections", later),
            "squall_client_connections{client=\"new\"} 1\nsquall_client_connections{client=\"stays\"} 1\n");
}

TEST(TrafficMetrics, DeletedTopicsMakeRoomForOthers) {
  TrafficMetrics traffic;
  for (std::size_t i = 0; i < TrafficMetrics::topics_max; ++i) {
    const std::string& topic = traffic.topic_entry(std::to_string(i)).first;
    for (const char* client : {"a", "b", "c"}) ++traffic.flow(traffic.connect(client, {}), topic).fetched_bytes;
  }
  EXPECT_EQ(traffic.topic_entry("late").first, overflow_label);
  EXPECT_THAT(family_lines(traffic, "squall_client_fetched_bytes_total"), HasSubstr("{client=\"c\",topic=\"(other)\"} 334\n"));
  const std::uint64_t generation = traffic.generation();
  traffic.retain_topics([](std::string_view topic) { return topic == "7"; });
  EXPECT_NE(traffic.generation(), generation);
  ++traffic.flow(traffic.connect("c", {}), traffic.topic_entry("late").first).fetched_bytes;
  const std::string lines = family_lines(traffic, "squall_client_fetched_bytes_total");
  EXPECT_THAT(lines, HasSubstr("{client=\"c\",topic=\"late\"} 1\n"));
  EXPECT_THAT(lines, HasSubstr("topic=\"7\""));
  EXPECT_THAT(lines, Not(HasSubstr("topic=\"8\"")));
}

TEST(OffsetHistory, InterpolatesAndExtrapolatesAtASteadyRate) {
  OffsetHistory history;
  for (std::int64_t second = 100; second <= 1000; second += 5) history.add(Instant{second * 1s}, Offset{10 * second});
  const Instant now{1000s};
  EXPECT_EQ(history.age_of(Offset{10'000}, now), 0s);
  EXPECT_EQ(history.age_of(Offset{9'979}, now), 2s);
  EXPECT_EQ(history.age_of(Offset{4'999}, now), 500s);
  EXPECT_EQ(history.age_of(Offset{499}, now), 950s);
}

TEST(OffsetHistory, IdleTimeCountsOnlyForRecordsFromBeforeIt) {
  OffsetHistory history;
  history.add(Instant{0s}, Offset{0});
  for (std::int64_t second = 1; second <= 600; ++second) history.add(Instant{second * 1s}, Offset{10});
  history.add(Instant{601s}, Offset{20});
  EXPECT_EQ(history.age_of(Offset{9}, Instant{601s}), 600s);
  EXPECT_EQ(history.age_of(Offset{10}, Instant{601s}), 900ms);
}

TEST(OffsetHistory, ATruncationDiscardsLaterSamples) {
  OffsetHistory history;
  history.add(Instant{0s}, Offset{100});
  history.add(Instant{10s}, Offset{5});
  EXPECT_EQ(history.age_of(Offset{50}, Instant{30s}), 0s);
  EXPECT_EQ(history.age_of(Offset{2}, Instant{30s}), 20s);
}

}  // namespace
}  // namespace squall::broker
