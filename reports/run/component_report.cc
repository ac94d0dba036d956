#include "reports/run/component_report.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/plural.h"
#include "core/base/text.h"

namespace squall::scenarios {

std::string component_text(const RunResult& result, bool is_verbose) {
  constexpr std::size_t shown_max = 30;
  const ComponentResult& component = *result.component;
  const std::size_t count = component.steps.size();
  const std::size_t first = is_verbose ? 0 : count - std::min(count, shown_max);
  std::string text =
      fmt::format("component {}{}{}\n", component.name, component.settings.empty() ? "" : ": ", component.settings);
  if (first > 0) text += fmt::format("      {}: --verbose\n", counted(first, "earlier operation"));
  for (std::size_t at = first; at < count; ++at) {
    const auto& [operation, outcome] = component.steps[at];
    text += fmt::format("{:>4}  {}{}{}\n", at + 1, operation, outcome.empty() ? "" : " -> ", printable(outcome));
  }
  text += '\n';
  for (const Finding& finding : result.findings)
    text += fmt::format("violation of {} ({})\n  {}\n", finding.check, finding.code, printable(finding.what));
  if (!result.findings.empty()) return text + fmt::format("FAILED: {} at operation {}\n", result.findings.front().check, count);
  if (!result.gates.empty()) return text + fmt::format("INCONCLUSIVE: {}\n", result.gates.front());
  const auto skipped = std::ranges::count_if(component.steps, [](const auto& step) {
    const auto& [operation, outcome] = step;
    return outcome.starts_with("skipped");
  });
  return text + fmt::format("passed: {} agree with the model, in {}{}\n", counted(result.checks.front().compared, "comparison"),
                            counted(count, "operation"), skipped > 0 ? fmt::format(" ({} skipped)", skipped) : "");
}

Json component_json(const RunResult& result, bool is_verbose) {
  const ComponentResult& component = *result.component;
  Json json = Json::object({{"name", component.name}, {"settings", component.settings}});
  const auto step_json = [](const ComponentResult::Step& step) {
    return Json::object({{"operation", step.operation}, {"result", step.result}});
  };
  if (is_verbose || result.verdict != Verdict::held) json.add("steps", Json::array(component.steps, step_json));
  return json;
}

}  // namespace squall::scenarios
