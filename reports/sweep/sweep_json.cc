// The output of `squall sweep --json`.
#include <cmath>

#include "reports/sweep/impact_summary.h"
#include "reports/sweep/sweep_report.h"

namespace squall::reports {
namespace {

Json failure_group_json(const FailureGroup& group, const SweepFindings& findings, Reader& reader) {
  const RunRow& first = *group.front();
  const std::string bundle = stored_bundle(reader, first.number);
  return Json::object({{"scenario", first.key.scenario},
                       {"verdict", first.verdict},
                       {"check", first.check},
                       {"what", first.what},
                       {"count", group.size()},
                       {"replay", findings.command("replay", first)},
                       {"ids", Json::array(group, [](const RunRow* run) { return run->key.id; })},
                       {"explanations", stored_explanations(reader, first.number)},
                       {"bundle", bundle.empty() ? Json{} : Json{bundle}}});
}

Json fault_statistics_json(const scenarios::StruckKind& one) {
  return Json::object({{"kind", one.fault},
                       {"struck", one.what},
                       {"injected", one.injected},
                       {"changed_something", one.changed},
                       {"effects", one.effects}});
}

}  // namespace

std::string sweep_json(const SweepOutcome& outcome, const SweepFindings& findings, Reader& reader) {
  const std::vector<const RunRow*> failed = outcome.broken();
  const std::string verdict = !outcome.good() ? "failed" : outcome.interrupted ? "interrupted" : "held";
  const auto failure = [&](const RunRow* run) {
    Json one = Json::object(
        {{"id", run->key.id}, {"check", run->check}, {"what", run->what}, {"replay", findings.command("replay", *run)}});
    if (const auto file = findings.scenario_files.find(run->key.id); file != findings.scenario_files.end())
      one.add("file", file->second);
    if (const auto found = findings.programs.failures.find(run->key.id); found != findings.programs.failures.end()) {
      for (const auto& [key, value] : found->second.members()) one.add(key, value);
    }
    if (const auto bug = findings.programs.known_bugs.find(run->key.id); bug != findings.programs.known_bugs.end())
      one.add("resembles", bug->second);
    if (const auto needs = findings.programs.needs.find(run->key.id); needs != findings.programs.needs.end())
      one.add("needs", needs_json(needs->second));
    return one;
  };
  const auto failure_group = [&](const FailureGroup& group) { return failure_group_json(group, findings, reader); };
  Json gates = Json::array();
  if (!outcome.reached_enough()) gates.push_back(outcome.coverage_shortfall());
  if (!outcome.mostly_conclusive()) gates.push_back("most generated runs were inconclusive");
  Json json = Json::object({{"verdict", verdict},
                            {"scenarios", outcome.scenarios},
                            {"runs", outcome.runs.size()},
                            {"held", outcome.runs.size() - failed.size()},
                            {"branches", outcome.branches},
                            {"known", outcome.known},
                            {"verified", outcome.verified},
                            {"not_run", outcome.left},
                            {"wall_s", std::round(outcome.wall.count() * 1e6) / 1e6},
                            {"cpu_s", std::round(outcome.cpu.count() * 1e3) / 1e3},
                            {"states", outcome.states},
                            {"inconclusive_skipped", outcome.inconclusive},
                            {"failures", Json::array(failed, failure)},
                            {"gates", std::move(gates)},
                            {"points", outcome.reached.points},
                            {"never_reached", Json::array(outcome.reached.never)},
                            {"faults", Json::array(outcome.faults.struck, fault_statistics_json)},
                            {"never_effective", Json::array(outcome.faults.never)},
                            {"failure_groups", Json::array(findings.groups, failure_group)},
                            {"impact", findings.total},
                            {"impact_by_scenario", findings.by_scenario}});
  if (!findings.real_target.empty()) json.add("target", findings.real_target);
  if (!findings.server_programs.empty()) {
    const auto unfired_json = [](const auto& one) {
      return Json::object({{"scenario", one.first.first}, {"name", one.first.second}, {"runs", one.second}});
    };
    // Runs with applications have no such counts.
    const auto count_json = [&](std::int64_t count) { return findings.programs.applications.empty() ? Json{count} : Json{}; };
    json.add("server_programs", Json::object({{"name", findings.server_programs},
                                              {"ignored", Json::array(findings.programs.ignored_settings)},
                                              {"unfired_faults", Json::array(findings.programs.unfired_faults, unfired_json)},
                                              {"faults_checked", count_json(findings.programs.faults_checked)},
                                              {"episodes_checked", count_json(findings.programs.episodes_checked)},
                                              {"runs_with_exits", Json::array(findings.programs.server_exits)}}));
  }
  if (const SweptPrograms& programs = findings.programs; !programs.modes.empty()) {
    json.add("applications",
             Json::object({{"modes", Json::array(programs.modes)}, {"problems", Json::array(programs.problems)}}));
  }
  if (!findings.differences.is_null()) json.add("differences", findings.differences);
  return json_line(json) + "\n";
}

}  // namespace squall::reports
