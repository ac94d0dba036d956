// Rules as tables, for causes that a node reports itself in a failure counter or gauge.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "tools/doctor/diagnosis/rules.h"

namespace squall::doctor {

enum class SignTest : std::uint8_t {
  is_set,         // a gauge is above zero at the end
  stays_set,      // a gauge has been above zero for the last minute
  has_grown,      // a counter grew anywhere in the window
  keeps_growing,  // a counter still grows, by more than background noise
  failed_last,    // a counter has grown twice since the last success
};

enum class SignImpact : std::uint8_t { risk, warning, critical };

struct SeriesFilter {
  std::string_view metric{};
  bool (*accepts)(const Series&) = nullptr;  // null accepts all
};

struct FailureSign {
  SeriesFilter failures;
  SignTest test;
  SignImpact impact;
  std::string_view counts;   // what the metric counts, such as "Failed logins"
  std::string_view summary;  // {} stands for the nodes
  std::string_view remedy;
  SeriesFilter successes{};
  // Limits of keeps_growing, on one node.
  double rate_min = 0;             // per second
  double steady_rate_min = 0;      // the same for failures that have not tripled since the earlier part of the window
  double per_success_min = 0;      // failures for each success
  std::string_view named_label{};  // the evidence names its most frequent value
};

// Returns at most one candidate. It has the text of the first sign that shows, and the evidence of all.
[[nodiscard]] Candidates find_signs(const ClusterView& view, std::span<const FailureSign> signs,
                                    bool (*skips)(const ClusterView&, const NodeView&) = nullptr);

// Sets the subject, node and scope: the node if there is one, otherwise the cluster. Returns "broker 2" or "3 nodes".
std::string assign_nodes(Candidate& candidate, std::span<const NodeView* const> nodes);
// Adds the topics that the client has written or read.
void add_topics_of_client(const ClusterView& view, std::string_view client, Candidate& candidate);

// The last points, if a counter has grown throughout them. A burst, or growth that has ended, gives nothing.
[[nodiscard]] std::optional<Points> lasting_growth(const Timeline& time, const Signal& growth);
// Whether a gauge has been above zero for this long, and in at least two samples.
[[nodiscard]] bool stays_above_zero(const Timeline& time, const Signal& level, double seconds);
// Like Timeline::growth(), but exact for rare events: a restarted process may reach its old count before its first scrape.
[[nodiscard]] Signal counted_events(const ClusterView& view, const NodeView& node, SeriesList counters);

}  // namespace squall::doctor
