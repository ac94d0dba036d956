// The file of `squall sweep --junit`.
#include <set>

#include "harness/host/whole_file.h"
#include "harness/sweep/sweep_report.h"
#include "reports/sweep/impact_summary.h"
#include "reports/sweep/impact_text.h"
#include "reports/sweep/junit.h"

namespace squall::tools {
namespace {

reports::JunitDetails junit_details(std::span<const reports::RunRow* const> runs, SweepFindings& findings) {
  std::vector<std::int64_t> numbers;
  for (const reports::RunRow* run : runs) numbers.push_back(run->number);
  const reports::Json impact = reports::impact_summary(findings.reader(), numbers);
  const reports::Json variant = findings.variant_of(*runs.front());
  reports::JunitDetails details;
  for (const auto& one : variant.items()) details.properties.emplace_back("vary." + one.key(), one.value().get<std::string>());
  for (const auto& one : impact.items()) {
    if (one.value().is_number()) details.properties.emplace_back("impact." + one.key(), one.value().dump());
  }
  details.output = reports::impact_lines(impact) + worst_run_lines(impact);
  return details;
}

}  // namespace

bool write_junit(const SweepOutcome& outcome, SweepFindings& findings, const std::string& path) {
  std::vector<reports::RunRow> cases = outcome.runs;
  // These two cases are not runs, and have no id.
  if (outcome.runs.empty()) cases.push_back({{"", "runs", 0}, "failed", 0, 0, "gate", "there was no run"});
  if (!outcome.reached_enough())
    cases.push_back({{"", "marked places", 0}, "failed", 0, 0, "gate", outcome.coverage_shortfall()});
  std::set<std::string> first_of_group;
  for (const reports::FailureGroup& group : findings.groups()) first_of_group.insert(group.front()->key.id);
  const auto replay = [&](const reports::RunRow& run) {
    return run.key.id.empty() ? std::string{} : "replay: " + findings.command("replay", run);
  };
  const auto describe = [&](std::span<const reports::RunRow* const> runs) {
    const reports::RunRow& first = *runs.front();
    if (first.key.id.empty()) return reports::JunitDetails{};
    reports::JunitDetails details = junit_details(runs, findings);
    if (first_of_group.contains(first.key.id)) {
      // A property's value is one line.
      const reports::Json bundle =
          reports::Json::parse(reports::stored_bundle(findings.reader(), first.number), nullptr, false);
      if (bundle.is_object()) details.properties.emplace_back("bundle", reports::json_line(bundle));
    }
    return details;
  };
  return write_whole(path, reports::junit_report(cases, replay, describe));
}

}  // namespace squall::tools
