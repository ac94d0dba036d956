#include "doctor/diagnosis/diagnose.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/sort.h"
#include "doctor/diagnosis/causes.h"
#include "doctor/diagnosis/coverage.h"
#include "doctor/diagnosis/health.h"
#include "doctor/diagnosis/ranking.h"
#include "doctor/diagnosis/traffic.h"

namespace squall::doctor {
namespace {

constexpr std::size_t findings_per_cause_max = 20;
// With room for the jitter of scrapes.
constexpr double conclusive_seconds_min = 29;

// Returns the strongest candidates, strongest first.
Candidates strongest_candidates(Candidates all) {
  stable_sort_by(all, [](const Candidate& one) { return or_zero(one.strength); }, std::greater{});
  if (all.size() <= findings_per_cause_max) return all;
  const std::size_t omitted = all.size() - findings_per_cause_max;
  all.resize(findings_per_cause_max);
  all.front().finding.evidence.push_back(
      {.text = fmt::format("{} more findings of this cause are not listed.", omitted), .value = static_cast<double>(omitted)});
  return all;
}

}  // namespace

Report diagnose(const Observation& observation) {
  const ClusterView view{observation};
  Report report{.sources = observation.sources,
                .window = view.time.window(),
                .cluster = observation.cluster,
                .blind_spots = observation.blind_spots};
  add_blind_spots(view, report.blind_spots);

  std::vector<Suspect> suspects;
  for (const Cause& cause : causes()) {
    const bool is_too_short = cause.needs_time && view.time.all().size() < 3;
    std::string_view missing = is_too_short ? "fewer than three samples" : cause.missing(view);
    if (missing.empty() && cause.needs_time && report.window.seconds() < conclusive_seconds_min)
      missing = "a window under 30 s cannot rule them out";
    // A rule may find its cause in other metrics than those that it needs to rule it out.
    Candidates found = is_too_short ? Candidates{} : strongest_candidates(cause.find(view));
    if (!missing.empty() && found.empty()) report.not_judged.push_back({std::string{cause.name}, std::string{missing}});
    for (Candidate& one : found) suspects.push_back({.cause = &cause, .candidate = std::move(one)});
  }
  report.findings = rank_findings(view, std::move(suspects));
  add_health(view, report);
  add_traffic(view, report);
  return report;
}

}  // namespace squall::doctor
