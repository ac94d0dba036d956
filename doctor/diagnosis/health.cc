#include "doctor/diagnosis/health.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "doctor/diagnosis/causes.h"
#include "doctor/diagnosis/partition_counts.h"
#include "doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr std::array<std::string_view, 7> component_names{"availability", "replication", "controller", "brokers",
                                                          "consumers",    "producers",   "layout"};

HealthComponent score_component(Component component, const Report& report, const PartitionCounts& counts) {
  double score = 100;
  std::size_t judged = 0;
  std::size_t skipped = 0;
  std::vector<std::string> details;
  for (const Cause& cause : causes()) {
    if (cause.component != component) continue;
    std::optional<Severity> worst;
    for (const Finding& one : report.findings) {
      if (one.cause == cause.name) worst = std::max(worst.value_or(one.severity), one.severity);
    }
    ++(worst || std::ranges::count(report.not_judged, cause.name, &SkippedCause::cause) == 0 ? judged : skipped);
    if (!worst) continue;
    score *= worst == Severity::critical ? 0.4 : 0.7;
    details.emplace_back(cause.name);
  }
  const bool is_availability = component == Component::availability;
  if (counts.total > 0 && (is_availability || component == Component::replication)) {
    const double bad = is_availability ? counts.offline : counts.under_replicated;
    score *= 1 - bad / counts.total / (is_availability ? 1 : 2);
    details.push_back(fmt::format("{} of {} partitions {}", number_text(counts.total - bad), number_text(counts.total),
                                  is_availability ? "have a leader" : "have a full ISR"));
  }
  if (judged == 0) return {.name = std::string{component_names.at(std::to_underlying(component))}, .detail = "not judged"};
  if (details.empty()) details.emplace_back("no findings");
  if (skipped > 0) details.push_back(fmt::format("{} of {} causes not judged", skipped, judged + skipped));
  return {.name = std::string{component_names.at(std::to_underlying(component))},
          .score = score,
          .detail = fmt::format("{}", fmt::join(details, "; "))};
}

}  // namespace

void add_health(const ClusterView& view, Report& report) {
  const PartitionCounts counts = count_partitions(view);
  for (std::size_t i = 0; i < component_names.size(); ++i) {
    report.components.push_back(score_component(static_cast<Component>(i), report, counts));
  }
  // A finding lowers the score whatever else was missed, but the absence of findings counts only if most causes were judged.
  const bool has_seen_enough = !view.nodes.empty() && 2 * report.not_judged.size() <= causes().size();
  if (has_seen_enough || !report.findings.empty()) report.score = health_score(report.components);
}

}  // namespace squall::doctor
