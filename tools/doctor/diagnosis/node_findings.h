// What the rules about single nodes share: the end of the window, comparisons there, and the collection of evidence.
#pragma once

#include <fmt/core.h>

#include <map>

#include "tools/doctor/diagnosis/node_signals.h"
#include "tools/doctor/diagnosis/rules.h"

namespace squall::doctor {

// The last `seconds` of the recent part, but at least two points if the window has them.
[[nodiscard]] Points closing_points(const Timeline& time, double seconds);
// The minimum. Unknown if fewer than two values are known, or if the signal has ended.
[[nodiscard]] double lasting_level(const Signal& signal, Points points);
// The recent median, or the level of the last 90 s if that is higher, so that a new fault counts too.
[[nodiscard]] double current_level(const Timeline& time, const Signal& signal);
// The earlier median, or that of the first points if it is lower, because a fault may start in the earlier part.
[[nodiscard]] double initial_level(const Timeline& time, const Signal& signal);
// Like compare_nodes(), with those two levels.
[[nodiscard]] std::vector<NodeComparison> compare_levels(const ClusterView& view,
                                                         const std::function<Signal(const NodeView&)>& signal_of);
// Sets `peers` of each entry.
void add_peer_levels(std::vector<NodeComparison>& all);
// Whether a latency was high for long enough to tell it from the noise of a busy host.
[[nodiscard]] bool is_sustained(const Timeline& time, const Signal& seconds, double limit);
// Whether an event, which happened at these points, repeats and is not overdue.
[[nodiscard]] bool is_recurring(const Timeline& time, const std::vector<std::size_t>& points);
// Evidence from the broker whose Produce requests have slowed most, if they take at least `seconds`.
[[nodiscard]] std::optional<Evidence> slowest_produce(const ClusterView& view, double seconds);

// Collects the evidence against each node into one candidate.
class NodeCandidates {
 public:
  explicit NodeCandidates(const ClusterView& view) : view_{view} {}

  void add(const NodeView& node, Evidence evidence, double strength, std::optional<TimeMs> since_ms);
  // Adds a freeze that made scrapes fail, anywhere in the window. A node can report its reason only afterwards.
  // `share` is the part of each interval in which it was `state`.
  void add_freeze(const NodeView& node, const Signal& share, std::string_view state, std::string metric);
  [[nodiscard]] bool contains(const NodeView& node) const { return found_.contains(node.id); }
  [[nodiscard]] bool empty() const { return found_.empty(); }
  // `summary` has a place for the node's name.
  [[nodiscard]] Candidates finish(fmt::format_string<std::string> summary, std::string_view remedy);

 private:
  const ClusterView& view_;
  std::map<NodeId, Candidate> found_;
};

}  // namespace squall::doctor
