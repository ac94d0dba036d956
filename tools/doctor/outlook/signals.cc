#include "tools/doctor/outlook/signals.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "core/base/assert.h"
#include "core/base/json.h"
#include "tools/doctor/model/node_names.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr std::size_t signal_topics_max = 100;
constexpr auto signal_step_ms = static_cast<TimeMs>(history_step_seconds) * 1'000;
constexpr TimeMs signal_gap_ms_max = 3'600'000;  // a counter is not interpolated further from a sample
// Series of a signal that agree in these labels are duplicates, as from a pair of Prometheus servers.
constexpr std::string_view signal_series_labels =
    "instance,topic,api,error,exported_instance,exported_topic,exported_api,exported_error";

enum class SignalScope : std::uint8_t { cluster, cluster_and_topics, brokers };
enum class SignalUnit : std::uint8_t { bytes, count, seconds, share };

struct SignalDefinition {
  std::string_view name;
  SignalScope scope;
  SignalUnit unit;
  AnomalyRule rule;
  std::string_view metric;
  std::string_view divisor{};  // makes it a mean per Produce request
};

// A broker's traffic may drop for good in a reassignment, so only a rise is an anomaly.
constexpr auto signal_definitions = std::to_array<SignalDefinition>({
    {"produced_bytes", SignalScope::cluster_and_topics, SignalUnit::bytes, {10'000, true}, "squall_topic_produced_bytes_total"},
    {"fetched_bytes", SignalScope::cluster_and_topics, SignalUnit::bytes, {10'000, true}, "squall_topic_fetched_bytes_total"},
    {"errors", SignalScope::cluster, SignalUnit::count, {1, false}, "squall_broker_request_errors_total"},
    {"network_in", SignalScope::brokers, SignalUnit::bytes, {100'000, false}, "squall_network_received_bytes_total"},
    {"network_out", SignalScope::brokers, SignalUnit::bytes, {100'000, false}, "squall_network_sent_bytes_total"},
    {"busy", SignalScope::brokers, SignalUnit::share, {0.1, false}, "squall_event_loop_busy_seconds_total"},
    {"produce_latency",
     SignalScope::brokers,
     SignalUnit::seconds,
     {0.005, false},
     "squall_broker_request_seconds_sum",
     "squall_broker_request_seconds_count"},
});

const SignalDefinition& signal_definition(std::string_view name) {
  const auto* found = std::ranges::find(signal_definitions, name, &SignalDefinition::name);
  SQUALL_ASSERT(found != signal_definitions.end(), "the signal is known");
  return *found;
}

// The total rate of the counters in each step, by the number of steps before `now_ms`.
std::map<TimeMs, double, std::greater<>> rates_by_step(std::span<const Series* const> counters, TimeMs now_ms) {
  std::map<TimeMs, double, std::greater<>> rates;
  for (const Series* counter : counters) {
    const TimeMs from_ms = std::max(counter->first().time_ms, now_ms - static_cast<TimeMs>(history_seconds_max) * 1'000);
    for (TimeMs back = 0; now_ms - back * signal_step_ms > from_ms; ++back) {
      const Window step{now_ms - (back + 1) * signal_step_ms, now_ms - back * signal_step_ms};
      if (!counter->max({step.from_ms - signal_gap_ms_max, step.to_ms})) continue;
      if (const auto rate = counter->rate(step)) rates[back] += *rate;
    }
  }
  return rates;
}

std::vector<TimedValue> signal_points(std::span<const Series* const> counters, std::span<const Series* const> divisors,
                                      TimeMs now_ms) {
  auto counts = rates_by_step(divisors, now_ms);
  std::vector<TimedValue> points;
  for (const auto& [back, rate] : rates_by_step(counters, now_ms)) {
    const double count = divisors.empty() ? 1 : counts[back];
    if (count > 0 && std::isfinite(rate / count))
      points.push_back({static_cast<double>(now_ms - back * signal_step_ms) / 1'000, rate / count});
  }
  return points;
}

std::vector<TimedValue> broker_points(const SignalDefinition& signal, const SeriesSet& metrics, std::string_view instance,
                                      TimeMs now_ms) {
  if (!signal.divisor.empty()) {
    const auto counts = metrics.select(signal.divisor, {{"instance", instance}, {"api", "Produce"}});
    if (counts.empty()) return {};
    return signal_points(metrics.select(signal.metric, {{"instance", instance}, {"api", "Produce"}}), counts, now_ms);
  }
  return signal_points(metrics.select(signal.metric, {{"instance", instance}}), {}, now_ms);
}

// Ranked by all bytes since the brokers started, so that a topic does not drop out when its traffic stops.
std::vector<std::pair<std::string_view, std::vector<const Series*>>> busiest_topics(std::span<const Series* const> counters) {
  auto by_topic = by_label(counters, "topic");
  std::vector<std::pair<double, std::string_view>> totals;
  for (const auto& [topic, own] : by_topic) {
    totals.emplace_back(0, topic);
    for (const Series* counter : own) totals.back().first += counter->last().value;
  }
  std::ranges::sort(totals, std::greater{});
  totals.resize(std::min(totals.size(), signal_topics_max));
  std::vector<std::pair<std::string_view, std::vector<const Series*>>> busiest;
  for (const auto& [total, topic] : totals) busiest.emplace_back(topic, std::move(by_topic[topic]));
  return busiest;
}

}  // namespace

Signals extract_signals(const SeriesSet& metrics, const ClusterInfo& cluster, TimeMs now_ms) {
  Signals signals;
  for (const SignalDefinition& signal : signal_definitions) {
    const auto add = [&](std::string subject, std::vector<TimedValue> points) {
      if (!points.empty()) signals[{std::string{signal.name}, std::move(subject)}] = std::move(points);
    };
    if (signal.scope == SignalScope::brokers) {
      for (const auto& [id, node] : cluster.nodes) {
        if (!node.is_broker || node.instance.empty()) continue;
        add(broker_subject(cluster, id), broker_points(signal, metrics, node.instance, now_ms));
      }
      continue;
    }
    const std::vector<const Series*> counters = metrics.select(signal.metric);
    add("cluster", signal_points(counters, {}, now_ms));
    if (signal.scope == SignalScope::cluster) continue;
    for (const auto& [topic, own] : busiest_topics(counters))
      add(fmt::format("topic:{}", topic), signal_points(own, {}, now_ms));
  }
  return signals;
}

std::string signal_query(const SignalKey& key, const ClusterInfo& cluster, const MetricSelector& select) {
  const SignalDefinition& signal = signal_definition(key.name);
  std::string matchers = signal.divisor.empty() ? "" : R"(api="Produce",)";
  if (constexpr std::string_view topic = "topic:"; key.subject.starts_with(topic)) {
    matchers += fmt::format("topic={},", Json{key.subject.substr(topic.size())}.dump());
  }
  for (const auto& [id, node] : cluster.nodes) {
    if (key.subject == broker_subject(cluster, id)) matchers += fmt::format("instance={},", Json{node.instance}.dump());
  }
  const auto rate = [&](std::string_view metric) {
    std::string sum;
    for (std::vector<std::string>& term : select(metric, matchers)) {
      for (std::string& series : term) series = fmt::format("rate({}[{}ms])", series, signal_step_ms);
      sum += fmt::format("{}sum(max by ({}) ({}))", sum.empty() ? "" : " + ", signal_series_labels, fmt::join(term, " or "));
    }
    return sum;
  };
  std::string query = rate(signal.metric);
  if (query.empty() || signal.divisor.empty()) return query;
  const std::string divisor = rate(signal.divisor);
  return divisor.empty() ? "" : fmt::format("({}) / ({} > 0)", query, divisor);
}

void prepend_history(Signals& signals, const Signals& older) {
  for (auto& [key, points] : signals) {
    const auto found = older.find(key);
    if (found == older.end()) continue;
    const auto end = std::ranges::lower_bound(found->second, points.front().time, {}, &TimedValue::time);
    points.insert(points.begin(), found->second.begin(), end);
  }
}

AnomalyRule anomaly_rule(std::string_view signal) { return signal_definition(signal).rule; }

std::string signal_value_text(std::string_view signal, double value) {
  switch (signal_definition(signal).unit) {
    case SignalUnit::bytes: return bytes_text(value) + "/s";
    case SignalUnit::count: return number_text(value) + "/s";
    case SignalUnit::seconds: return duration_text(value);
    case SignalUnit::share: break;
  }
  return percent_text(value) + " of a core";
}

}  // namespace squall::doctor
