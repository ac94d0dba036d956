#include "reports/chain/explanations.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "reports/chain/event_text.h"
#include "sim/analysis/harm_scope.h"
#include "sim/runner/runner.h"
#include "sim/verdict/injected_faults.h"

namespace squall::scenarios {
namespace {

Explanation explanation_of(std::string subject, const HarmScope& scope, std::string_view kind, const std::string& text,
                           const RunResult& result) {
  std::vector<ExplanationStep> steps = fault_steps(faults_in(scope, result), result);
  for (const RecordedEvent* event :
       events_in(scope, steps.empty() ? scope.from : std::min(scope.from, steps.front().at), result))
    steps.push_back(explanation_step_of(*event));
  stable_sort_by(steps, &ExplanationStep::at);
  steps.push_back({scope.until, kind, {}, text});
  return {std::move(subject), text, std::move(steps)};
}

Explanation explain_violation(const Finding& finding, const RunResult& result) {
  const HarmScope scope = scope_of(finding, result);
  std::string text = finding.what;
  if (finding.check == "stays_available" && !result.impact.errors.empty())
    text += "; most frequent client error: " + result.impact.errors.front().name;
  const bool is_topic = scope.main.kind == EventSubject::Kind::partition && scope.main.partition < 0;
  return explanation_of(is_topic ? "topic " + scope.main.name : subject_text(scope.main), scope, "violation", text, result);
}

}  // namespace

std::vector<ExplanationStep> fault_steps(const std::vector<RecordIndex>& faults, const RunResult& result) {
  const std::vector<InjectedFault> described = faults.empty() ? std::vector<InjectedFault>{} : injected_faults(result.timeline);
  std::vector<ExplanationStep> steps;
  for (const RecordIndex index : faults) {
    const RecordedFault& fault = result.record.faults.at(index);
    const auto same_time = std::ranges::equal_range(described, fault.begin, {}, &InjectedFault::at);
    const auto found = std::ranges::find(same_time, fault.name, &InjectedFault::name);
    std::string text = found == same_time.end() ? fault.name : found->text();
    if (fault.is_of_workload && found != same_time.end()) text = fmt::format("{} {}", found->nodes.front(), text);
    steps.push_back({fault.begin, "fault", {}, std::move(text), fault.name});
  }
  return steps;
}

std::vector<Explanation> explanations_of(const RunResult& result) {
  constexpr std::size_t losses_max = 3;
  const Impact& impact = result.impact;
  std::vector<Explanation> all;
  const std::string_view violated = result.findings.empty() ? "" : result.findings.front().check;
  // The chain of the loss itself explains lost_max.
  if (!violated.empty() && violated != "lost_max") all.push_back(explain_violation(result.findings.front(), result));

  std::vector<Loss> losses = impact.losses;
  stable_sort_by(losses, &Loss::records, std::greater{});
  losses.resize(std::min(losses.size(), losses_max));
  for (const Loss& loss : losses) {
    const std::string text = fmt::format("{} ({})", describe(loss), describe(loss.cause));
    all.push_back(explanation_of(loss.partition, scope_of(loss, result), "loss", text, result));
  }

  if (!impact.expired.empty() && violated != "expired_max") {
    const Expiry& one = impact.expired.front();
    const std::string text = fmt::format("retention removed {} at offsets {}-{} that \"{}\" had not read",
                                         counted(one.records(), "record"), one.first_offset, one.last_offset, one.consumer);
    all.push_back(explanation_of(one.partition, scope_of(one), "loss", text, result));
  }

  if (!impact.skipped.empty() && violated != "skipped_max") {
    const Skip& one = impact.skipped.front();
    const std::string text =
        fmt::format("\"{}\" skipped {} at offsets {}-{}, because {}", one.consumer, counted(one.records(), "record"),
                    one.first_offset, one.last_offset, describe(one.cause));
    all.push_back(explanation_of(one.partition, scope_of(one), one.cause == SkipCause::delivery_limit ? "given up" : "reset",
                                 text, result));
  }

  const auto longest = std::ranges::find_if(
      impact.outages, [&](const Outage& one) { return one.kind == OutageKind::write && one.length() == impact.write_outage; });
  if (longest != impact.outages.end() && violated != "outage_max") {
    const std::string text =
        fmt::format("write outage of {}, since {}", show_rounded(longest->length()), show_time(longest->begin));
    all.push_back(explanation_of(longest->partition, scope_of(*longest, result), "outage", text, result));
  }
  return all;
}

}  // namespace squall::scenarios
