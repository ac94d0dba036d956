#include "tools/doctor/diagnosis/node_findings.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/model/units.h"

namespace squall::doctor {

Points closing_points(const Timeline& time, double seconds) {
  return time.last(std::max(std::min(seconds, time.seconds(time.recent())), 2 * time.step_seconds()));
}

double lasting_level(const Signal& signal, Points points) {
  // Nodes are not scraped at the same moment, so the last point may be missing.
  if (!is_known(signal.values.back()) && points.begin > 0) --points.begin;
  const double lowest = signal.min(points);
  return is_known(signal.latest()) && signal.count_at_least(lowest, points) >= 2 ? lowest : unknown;
}

double current_level(const Timeline& time, const Signal& signal) {
  return std::fmax(signal.median(time.recent()), lasting_level(signal, closing_points(time, 90)));
}

double initial_level(const Timeline& time, const Signal& signal) {
  const std::size_t end = time.earlier().end;
  return std::fmin(signal.median(time.earlier()), signal.median({0, std::min(end, std::max<std::size_t>(4, end / 2))}));
}

std::vector<NodeComparison> compare_levels(const ClusterView& view, const std::function<Signal(const NodeView&)>& signal_of) {
  std::vector<NodeComparison> all;
  for (const NodeView& node : view.nodes) {
    NodeComparison one{.node = &node, .signal = signal_of(node)};
    one.recent = current_level(view.time, one.signal);
    one.earlier = initial_level(view.time, one.signal);
    all.push_back(std::move(one));
  }
  add_peer_levels(all);
  return all;
}

void add_peer_levels(std::vector<NodeComparison>& all) {
  for (NodeComparison& one : all) {
    std::vector<double> others;
    for (const NodeComparison& other : all) {
      if (&other != &one && other.node->info->is_broker == one.node->info->is_broker) others.push_back(other.recent);
    }
    one.peers = median_of(std::move(others));
  }
}

bool is_sustained(const Timeline& time, const Signal& seconds, double limit) {
  const std::size_t points = seconds.count_at_least(limit, time.after_earlier());
  return points >= 2 && static_cast<double>(points) * time.step_seconds() >= 10;
}

bool is_recurring(const Timeline& time, const std::vector<std::size_t>& points) {
  return points.size() >= 2 && time.all().end - 1 - points.back() <= 2 * (points.back() - points.front()) / (points.size() - 1);
}

std::optional<Evidence> slowest_produce(const ClusterView& view, double seconds) {
  std::optional<Evidence> worst;
  for (const NodeView& node : view.nodes) {
    std::optional<Evidence> harm = slower_produce(view, node);
    if (harm && harm->value >= (worst ? worst->value : seconds)) worst = std::move(harm);
  }
  return worst;
}

void NodeCandidates::add(const NodeView& node, Evidence evidence, double strength, std::optional<TimeMs> since_ms) {
  const auto [entry, is_new] = found_.try_emplace(node.id);
  Candidate& one = entry->second;
  one.node = &node;
  one.finding.evidence.push_back(std::move(evidence));
  one.strength = std::max(one.strength, strength);
  if (is_new) one.finding.since_ms = since_ms;
}

void NodeCandidates::add_freeze(const NodeView& node, const Signal& share, std::string_view state, std::string metric) {
  const Timeline& time = view_.time;
  double seconds = 0;
  bool missed_scrape = false;
  std::size_t last = 0;
  for (std::size_t i = 0; i < share.values.size(); ++i) {
    if (!(share.values[i] >= 0.3)) continue;
    seconds += share.values[i] * time.step_seconds();
    missed_scrape = missed_scrape || node.scraped.values[i] == 0;
    last = i;
  }
  if (contains(node) || !missed_scrape || seconds < 30 || !(share.min(time.all()) < 0.03)) return;
  add(node,
      {.text = fmt::format("It was {} for {}, and its scrapes failed.", state, duration_text(seconds)),
       .metric = std::move(metric),
       .value = seconds},
      0, time.first_time(share, 0.3));
  if (last + 1 < time.all().end) found_[node.id].finding.until_ms = time.time_of(last);
}

Candidates NodeCandidates::finish(fmt::format_string<std::string> summary, std::string_view remedy) {
  Candidates all;
  for (auto& [id, one] : found_) {
    one.finding.subject = one.node->subject();
    one.finding.summary = fmt::format(summary, one.node->name());
    one.finding.remedy = remedy;
    if (std::optional<Evidence> harm = slower_produce(view_, *one.node)) {
      if (harm->value >= 0.1) one.finding.severity = Severity::critical;
      one.finding.evidence.push_back(std::move(*harm));
    }
    all.push_back(std::move(one));
  }
  return all;
}

}  // namespace squall::doctor
