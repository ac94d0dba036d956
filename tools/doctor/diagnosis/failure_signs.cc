#include "tools/doctor/diagnosis/failure_signs.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/doctor/diagnosis/node_signals.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr double any_growth = 1e-6;
constexpr std::size_t evidence_nodes_max = 3;

struct SignReading {
  double value = 0;
  std::optional<TimeMs> since_ms{};
  bool is_background = false;  // the failures are no more frequent than earlier, so they explain no change
};

std::vector<const Series*> filtered_series(const ClusterView& view, const NodeView& node, const SeriesFilter& filter) {
  std::vector<const Series*> found = view.series_of(node, filter.metric);
  if (filter.accepts != nullptr) std::erase_if(found, [&filter](const Series* one) { return !filter.accepts(*one); });
  return found;
}

// Nodes are not scraped at the same moment, so the last point may be empty.
std::size_t end_of_samples(const Signal& signal) { return signal.values.size() - (is_known(signal.values.back()) ? 0 : 1); }

SignReading read_failure_rate(const Timeline& time, const FailureSign& sign, const Signal& failures, const Signal& successes) {
  const std::optional<Points> points = lasting_growth(time, failures);
  if (!points) return {};
  const double rate = failures.mean(*points);
  const double earlier = or_zero(failures.mean(time.earlier()));
  const bool is_new = rate >= 3 * earlier;
  if (rate < sign.rate_min || (!is_new && rate < sign.steady_rate_min)) return {};
  if (rate < sign.per_success_min * successes.mean(*points)) return {};
  return {rate, time.onset(failures, is_new ? earlier + rate / 10 : any_growth), !is_new && sign.steady_rate_min > 0};
}

SignReading read_failures_since_success(const Timeline& time, Signal failures, const Signal& successes) {
  std::size_t begin = failures.values.size();
  while (begin > 0 && !(successes.values[begin - 1] > 0)) --begin;
  std::fill_n(failures.values.begin(), begin, 0.0);
  const double count = failures.sum(time.all());
  return count >= 2 ? SignReading{count, time.first_time(failures, any_growth)} : SignReading{};
}

SignReading read_sign(const ClusterView& view, const NodeView& node, const FailureSign& sign, SeriesList series) {
  const Timeline& time = view.time;
  const std::vector<const Series*> successes = filtered_series(view, node, sign.successes);
  switch (sign.test) {
    case SignTest::is_set:
    case SignTest::stays_set: {
      const Signal level = time.sum(series);
      if (sign.test == SignTest::stays_set && !stays_above_zero(time, level, 60)) return {};
      return {last_reported(node, level), time.onset(level, 1)};
    }
    case SignTest::has_grown: {
      const Signal events = counted_events(view, node, series);
      return {events.sum(time.all()), time.first_time(events, 1)};
    }
    case SignTest::keeps_growing: return read_failure_rate(time, sign, time.rate(series), time.rate(successes));
    case SignTest::failed_last:
      return read_failures_since_success(time, counted_events(view, node, series), counted_events(view, node, successes));
  }
  return {};
}

Evidence sign_evidence(const Timeline& time, const NodeView& node, const FailureSign& sign, SeriesList series, double value) {
  const bool is_rate = sign.test == SignTest::keeps_growing;
  std::string detail;
  double most = 0;
  for (const auto& [label, group] : by_label(series, sign.named_label)) {
    const double amount = (is_rate ? time.growth(group) : time.sum(group)).sum(time.recent());
    if (label.empty() || !(amount > most)) continue;
    most = amount;
    detail = fmt::format(" ({} {})", sign.named_label, label);
  }
  return {.text = fmt::format("{} on {}: {}{}{}.", sign.counts, node.name(), number_text(value), is_rate ? " per second" : "",
                              detail),
          .metric = std::string{sign.failures.metric},
          .value = value};
}

}  // namespace

Candidates find_signs(const ClusterView& view, std::span<const FailureSign> signs,
                      bool (*skips)(const ClusterView&, const NodeView&)) {
  Candidate found;
  Finding& finding = found.finding;
  for (const FailureSign& sign : signs) {
    std::vector<const NodeView*> nodes;
    std::optional<TimeMs> since_ms;
    bool is_background = true;
    for (const NodeView& node : view.nodes) {
      const std::vector<const Series*> series = filtered_series(view, node, sign.failures);
      if (std::ranges::all_of(series, [](const Series* one) { return one->is_constant() && one->last().value == 0; })) continue;
      const SignReading reading = read_sign(view, node, sign, series);
      if (!(reading.value > 0) || (skips != nullptr && skips(view, node))) continue;
      since_ms = nodes.empty() ? reading.since_ms : std::min(since_ms, reading.since_ms);
      if (nodes.size() < evidence_nodes_max)
        finding.evidence.push_back(sign_evidence(view.time, node, sign, series, reading.value));
      nodes.push_back(&node);
      is_background = is_background && reading.is_background;
    }
    const bool is_risk = sign.impact == SignImpact::risk || is_background;
    const bool takes_over = finding.summary.empty() || (found.is_risk && !is_risk);
    if (nodes.empty() || !takes_over) continue;
    finding.summary = fmt::format(fmt::runtime(sign.summary), assign_nodes(found, nodes));
    finding.remedy = sign.remedy;
    finding.severity = sign.impact == SignImpact::critical ? Severity::critical : Severity::warning;
    finding.since_ms = since_ms;
    found.is_risk = is_risk;
  }
  if (finding.evidence.empty()) return {};
  return {std::move(found)};
}

std::string assign_nodes(Candidate& candidate, std::span<const NodeView* const> nodes) {
  candidate.finding.scope.nodes.clear();
  for (const NodeView* node : nodes) candidate.finding.scope.nodes.push_back(node->id);
  const bool is_single = nodes.size() == 1;
  candidate.node = is_single ? nodes.front() : nullptr;
  candidate.finding.subject = is_single ? nodes.front()->subject() : "cluster";
  return is_single ? nodes.front()->name() : fmt::format("{} nodes", nodes.size());
}

void add_topics_of_client(const ClusterView& view, std::string_view client, Candidate& candidate) {
  for (const char* metric : {"squall_client_produced_bytes_total", "squall_client_fetched_bytes_total"}) {
    for (const Series* one : view.metrics.select(metric, {{"client", client}})) {
      if (std::ranges::count(candidate.topics, one->label("topic")) > 0) continue;
      candidate.topics.push_back(one->label("topic"));
      candidate.finding.scope.topics.emplace_back(one->label("topic"));
    }
  }
}

// Each of the last slices of time must have growth. A slice covers the 30 s after which background tasks retry.
std::optional<Points> lasting_growth(const Timeline& time, const Signal& growth) {
  constexpr double slice_seconds = 40;
  const std::size_t slices = time.step_seconds() > slice_seconds || time.recent().size() < 3 ? 2 : 3;
  const std::size_t length = std::clamp<std::size_t>(time.recent().size() / slices, 1, time.last(slice_seconds).size());
  const std::size_t end = end_of_samples(growth);
  if (end < slices * length) return std::nullopt;
  const Points points{end - slices * length, end};
  for (std::size_t begin = points.begin; begin < end; begin += length) {
    if (!(growth.sum({begin, begin + length}) > 0)) return std::nullopt;
  }
  return points;
}

bool stays_above_zero(const Timeline& time, const Signal& level, double seconds) {
  const std::size_t end = end_of_samples(level);
  const Points points{end - std::min(end, time.last(seconds).size() + 1), end};
  return points.size() >= 2 && level.min(points) > 0 && level.latest() > 0 && level.share_at_least(any_growth, points) > 0.7;
}

Signal counted_events(const ClusterView& view, const NodeView& node, SeriesList counters) {
  // A Kafka controller counts old events again when it replays the metadata log.
  const bool starts_at_zero = view.cluster.software != "kafka";
  Signal events = view.time.blank();
  for (const Series* counter : counters) {
    const Signal level = view.time.level(*counter);
    const bool is_first_process_new = node.uptime_seconds < view.time.window().seconds() && node.scraped.values.front() == 0;
    double previous = starts_at_zero && is_first_process_new ? 0 : unknown;
    for (std::size_t i = 0; i < level.values.size(); ++i) {
      const double value = level.values[i];
      if (node.restarts.values[i] > 0 || value < previous) previous = starts_at_zero ? 0 : unknown;
      if (is_known(value)) {
        events.values[i] = or_zero(events.values[i]) + or_zero(value - previous);
        previous = value;
      } else if (starts_at_zero && !is_known(previous) && i > 0 && node.scraped.values[i] == 1) {
        previous = 0;  // the series appears with its first count
      }
    }
  }
  return events;
}

}  // namespace squall::doctor
