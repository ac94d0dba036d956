// Recognises Kafka's MBeans in the output of the Prometheus JMX exporter, whose names depend on its rules. For example, these
// are the same attribute:
//
//   kafka_server_BrokerTopicMetrics_Count{name="BytesInPerSec"}   without rules
//   kafka_server_brokertopicmetrics_bytesin_total                 with the usual lower-case rules
//
// Its canonical name is kafka.server.brokertopicmetrics.bytesin.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "tools/doctor/sources/exposition.h"

namespace squall::doctor {

enum class JmxKind : std::uint8_t {
  gauge,
  milliseconds,  // a gauge of that unit
  counter,       // a Kafka metric whose attribute only grows
  meter,         // a Yammer meter, whose Count is used, or else its OneMinuteRate, which is named NAME:rate
  timer,         // a Yammer histogram of milliseconds; its canonical names end with :count, :mean and :quantile
};

// Which series of an MBean a rule uses.
enum class JmxScope : std::uint8_t {
  all,
  per_topic,
  all_topics,
  active_controller,
  led_partitions,
  summed,
  by_listener,
  heap,
  fetches
};

struct JmxRule {
  std::string_view source;  // the canonical name
  JmxKind kind = JmxKind::gauge;
  std::string_view target{};  // Squall's name; empty if jmx_translation.cc treats the source specially
  JmxScope scope = JmxScope::all;
  std::string_view label_name{};  // a label that is added
  std::string_view label_value{};
  std::string_view unless{};  // a better source of the same target
};

// Series with the same target and labels are added up.
[[nodiscard]] std::span<const JmxRule> jmx_rules();

// Whether some series of this metric may be the source of a rule.
[[nodiscard]] bool may_be_jmx_metric(std::string_view metric);

// Whether valid exporter output can have two samples of such a series at one time.
[[nodiscard]] bool may_jmx_series_repeat(std::string_view canonical);

// Gives the series its canonical name and lower-case names of its MBean tags. Returns false if no rule uses it.
[[nodiscard]] bool canonicalize_jmx_name(SeriesName& series);

}  // namespace squall::doctor
