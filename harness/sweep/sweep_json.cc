// The output of `squall sweep --json`.
#include <fmt/format.h>

#include <cmath>

#include "harness/sweep/sweep_report.h"
#include "reports/sweep/impact_summary.h"

namespace squall::tools {
namespace {

reports::Json failure_group_json(const reports::FailureGroup& group, SweepFindings& findings) {
  const reports::RunRow& first = *group.front();
  reports::Json json{{"scenario", first.key.scenario}, {"verdict", first.verdict},
                     {"check", first.check},           {"what", first.what},
                     {"count", group.size()},          {"replay", findings.command("replay", first)}};
  for (const reports::RunRow* run : group) json["ids"].push_back(run->key.id);
  json["explanations"] = reports::stored_explanations(findings.reader(), first.number);
  const std::string bundle = reports::stored_bundle(findings.reader(), first.number);
  json["bundle"] = bundle.empty() ? reports::Json{} : reports::Json(bundle);
  return json;
}

}  // namespace

void print_sweep_json(const SweepOutcome& outcome, SweepFindings& findings) {
  const std::vector<const reports::RunRow*> failed = outcome.broken();
  const std::string verdict = !outcome.good() ? "failed" : outcome.interrupted ? "interrupted" : "held";
  reports::Json json{{"verdict", verdict},
                     {"scenarios", outcome.scenarios},
                     {"runs", outcome.runs.size()},
                     {"held", outcome.runs.size() - failed.size()},
                     {"branches", outcome.branches},
                     {"known", outcome.known},
                     {"verified", outcome.verified},
                     {"not_run", outcome.left},
                     {"wall_s", std::round(outcome.wall.count() * 1e6) / 1e6},
                     {"failures", reports::Json::array()},
                     {"gates", reports::Json::array()},
                     {"points", outcome.reached.points},
                     {"never_reached", outcome.reached.never},
                     {"faults", reports::Json::array()},
                     {"never_effective", outcome.faults.never},
                     {"failure_groups", reports::Json::array()},
                     {"impact", findings.total()},
                     {"impact_by_scenario", findings.by_scenario()}};
  for (const reports::RunRow* run : failed) {
    json["failures"].push_back(
        {{"id", run->key.id}, {"check", run->check}, {"what", run->what}, {"replay", findings.command("replay", *run)}});
  }
  if (!outcome.reached_enough()) json["gates"].push_back(outcome.coverage_shortfall());
  for (const scenarios::StruckKind& one : outcome.faults.struck) {
    json["faults"].push_back({{"kind", one.fault},
                              {"struck", one.what},
                              {"injected", one.injected},
                              {"changed_something", one.changed},
                              {"effects", one.effects}});
  }
  for (const reports::FailureGroup& group : findings.groups()) {
    json["failure_groups"].push_back(failure_group_json(group, findings));
  }
  fmt::print("{}\n", reports::json_line(json));
}

}  // namespace squall::tools
