#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {
namespace {

using testing::HasSubstr;
using Spellings = std::initializer_list<std::string_view>;

void expect_all_mean(Unit unit, std::int64_t meaning, Spellings spellings) {
  for (const std::string_view text : spellings) EXPECT_EQ(parse_quantity(text, unit).value_or(-1), meaning) << text;
}

void expect_all_rejected(Unit unit, const std::string& remedy, Spellings spellings) {
  for (const std::string_view text : spellings) {
    const auto value = Value::parse(text, unit);
    EXPECT_THAT(value ? "accepted" : value.error(), HasSubstr(remedy)) << text;
  }
}

auto with_topic_and_producer(const std::string& topic, const std::string& producer) {
  return parse_scenario("title='t'\n[[topic]]\nname='k'\n" + topic + "\n[[workload]]\nproduce='k'\n" + producer, "s.toml", "s");
}

TEST(TypedValues, Times) {
  expect_all_mean(Unit::duration, 90'000'000'000,
                  {"1m30s", "1m 30s", "1.5 minutes", "1 minute and 30 seconds", "1 min, 30 sec", " 90 S ", "90\u00A0s",
                   "90,000ms", "00:01:30", "PT1M30S", "9e1s", "90_000_000\u00B5s", "+90.s"});
  expect_all_mean(Unit::duration, 604'800'000'000'000, {"7d", "7 Days", "1 week", "6d24h", "P7D"});
  expect_all_mean(Unit::duration, -90'000'000'000, {"-1m30s", "\u221290s"});
  expect_all_mean(Unit::duration, 0, {"0", "0.0", "0s"});
}

TEST(TypedValues, SizesAndBandwidths) {
  expect_all_mean(Unit::bytes, 1'024, {"1Ki", "1 kib", "1,024", "1024 bytes", "1.024kB", "1 kibibyte"});
  expect_all_mean(
      Unit::bytes, 125'000'000,
      {"1Gbps", "1 gbps", "1 Gbit/s", "1000Mbit", "125MB/s", "125 MBps", "125mb", "7.5GB/min", "125 megabytes per second"});
  expect_all_mean(Unit::bytes, std::int64_t{2} << 40, {"2TiB"});
}

TEST(TypedValues, RatesCountsAndProbabilities) {
  expect_all_mean(
      Unit::rate, 10'000'000,
      {"10k/s", "10K / s", "10,000 msg/sec", "10k records per second", "10/ms", "600k/m", "36M/h", "10k rps", "100k/10s"});
  expect_all_mean(Unit::count, 1'000'000, {"1M", "1 million", "1,000,000", "1 000 000", "1'000'000", "1e6", "1000K records"});
  expect_all_mean(Unit::probability, 250'000, {"25 %", "25 percent", ".25", "1/4", "1 in 4", "2.5e-1"});
  expect_all_mean(Unit::factor, 2'500, {"2.5X", "2.5\u00D7", "2.5 times"});
}

TEST(TypedValues, AmbiguousSpellingsAreRejectedWithTheRemedy) {
  expect_all_rejected(Unit::duration, "decimals as 1.5", {"1,5s", "1,500s", "0,500ms"});
  expect_all_rejected(Unit::duration, "1m30s", {"1:30", "30s1m", "1s1s"});
  expect_all_rejected(Unit::duration, "lacks a unit", {"1m30"});
  expect_all_rejected(Unit::duration, "days", {"1M", "1 month", "2y"});
  expect_all_rejected(Unit::bytes, "MiB", {"1M", "1m", "1M/s"});
  expect_all_rejected(Unit::bytes, "bits or bytes", {"10Mb", "10Mb/s", "10MBPS"});
  expect_all_rejected(Unit::rate, "millions", {"1m/s"});
  EXPECT_FALSE(parse_seed_range("1,200"));
  EXPECT_FALSE(parse_seed_range("1 200"));
}

TEST(TypedValues, ValuesOfAnotherKindAreRejected) {
  expect_all_rejected(Unit::count, "is not", {"", "-", "1.5", "1.000", "3 4", "1s", "1e999"});
  expect_all_rejected(Unit::rate, "is not", {"500", "1MB/s", "1Mbps", "1/0s", "1/"});
  expect_all_rejected(Unit::bytes, "is not", {"500/s", "1,500MB", "1s"});
  expect_all_rejected(Unit::duration, "is not", {"", "P1M", "P", "1MB", "::"});
  expect_all_rejected(Unit::probability, "is not", {"1/0", "5/4"});
  for (const char* line : {"record_size='1MB/s'", "acks=2", "clients=1.000"})
    EXPECT_FALSE(with_topic_and_producer("", line)) << line;
}

TEST(TypedValues, OverflowIsAnError) {
  expect_all_rejected(Unit::duration, "too large", {"15000w 15000d", "exponential(10000w)", "normal(1s, 10000w)"});
  expect_all_rejected(Unit::bytes, "too large", {"9000PiB", "1PB/ns"});
  expect_all_rejected(Unit::count, "negative deviation", {"normal(5, -1)"});
}

TEST(TypedValues, WordsGetTheirCanonicalSpelling) {
  const auto scenario = with_topic_and_producer("", "acks=-1\ncompression='Choice (LZ4, gzip)'\nidempotence='No'\nrecords=1e3");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  EXPECT_EQ(scenario->workloads[0].acks.to_string(), "all");
  EXPECT_EQ(scenario->workloads[0].compression.to_string(), "choice(lz4, gzip)");
  EXPECT_EQ(scenario->workloads[0].idempotence.to_string(), "false");
  EXPECT_EQ(scenario->workloads[0].records.least(), 1'000);
}

TEST(TypedValues, KafkaSettingsTakeUnits) {
  const auto setting = [](const std::string& entry) {
    const auto scenario = with_topic_and_producer("config={" + entry + "}", "");
    return scenario ? scenario->topics[0].config[0].second.to_string() : scenario.error().to_string();
  };
  EXPECT_EQ(setting("'retention.ms'='1h'"), "3600000");
  EXPECT_EQ(setting("'retention.ms'='choice(-1, 2s)'"), "choice(-1, 2000)");
  EXPECT_EQ(setting("'segment.bytes'='uniform(1KiB, 2KiB)'"), "uniform(1024, 2048)");
  EXPECT_EQ(setting("'segment.bytes'='uniform(1k, 2k)'"), "uniform(1000, 2000)");
  EXPECT_EQ(setting("'retention.ms'='1us'"), "s.toml:4:24: topic[1].config.retention.ms: \"1us\" is not a whole number of ms");
}

}  // namespace
}  // namespace squall::scenarios
