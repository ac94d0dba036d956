#include "reports/sweep/sweep_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/real_run_report.h"
#include "reports/run/report.h"
#include "reports/sweep/impact_summary.h"
#include "reports/sweep/impact_text.h"
#include "sim/scenario/language/value.h"

namespace squall::reports {
namespace {

std::string percent(std::int64_t millionths) { return fmt::format("{:.4g} %", static_cast<double>(millionths) / 1e4); }

std::string virtual_time_text(double seconds) {
  if (seconds < 60) return fmt::format("{:.1f} virtual seconds", seconds);
  if (seconds < 3600) return fmt::format("{:.1f} virtual minutes", seconds / 60);
  return fmt::format("{:.1f} virtual hours", seconds / 3600);
}

// Escapes text for a GitHub Actions workflow command.
std::string annotation_text(std::string_view text, std::string_view reserved) {
  std::string out;
  for (const char c : printable(text))
    out += reserved.contains(c) ? fmt::format("%{:02X}", static_cast<int>(c)) : std::string{c};
  return out;
}

// The runs of a group may resemble different bugs, or none.
std::string needs_lines(const FailureGroup& group, const SweepFindings& findings) {
  std::string text;
  std::set<std::string> shown;
  for (const RunRow* run : group) {
    const auto found = findings.programs.needs.find(run->key.id);
    if (found == findings.programs.needs.end()) continue;
    const FailureNeeds& needs = found->second;
    const bool repeats_another = needs.basis == FailureNeeds::Basis::similar_run &&
                                 std::ranges::any_of(group, [&](const RunRow* one) { return one->key.seed == needs.seed; });
    if (repeats_another || !shown.insert(needs_text(needs)).second) continue;
    text +=
        fmt::format("  {}needs: {}\n", run == group.front() ? "" : fmt::format("seed {} ", run->key.seed), needs_text(needs));
    if (!needs.scenario_file.empty())
      text += fmt::format("  reduced: {}\n", command_line(findings.program, "run", needs.scenario_file));
  }
  return text;
}

std::string failure_group_text(const FailureGroup& group, const SweepFindings& findings, Reader& reader, bool annotations) {
  std::string text;
  const RunRow& first = *group.front();
  text +=
      fmt::format("{} {}: {} seed{} {}\n  {}: {}\n", counted(std::ssize(group), "run"),
                  first.inconclusive() ? "inconclusive" : "failed", printable(first.key.scenario), group.size() == 1 ? "" : "s",
                  seed_list(group), first.inconclusive() ? "reason" : printable(first.check), printable(first.what));
  text += needs_lines(group, findings);
  if (first.inconclusive()) {
    for (const Json& gate : reader.rows("SELECT what FROM gate WHERE run = ?1 AND nth > 0", std::to_string(first.number))) {
      text += fmt::format("  reason: {}\n", printable(text_of(gate, "what")));
    }
  }
  if (const auto failure = findings.programs.failures.find(first.key.id); failure != findings.programs.failures.end()) {
    const std::string fix = text_of(failure->second["diagnosis"], "fix");
    if (!first.what.contains(fix)) text += fmt::format("  usual fix: {}\n", printable(fix));
    text += fmt::format("  rerun: {}\n", printable(text_of(failure->second["rerun"], "message")));
  }
  text += fmt::format("{}  {}: {}\n", explanation_lines(stored_explanations(reader, first.number)),
                      findings.real_target.empty() ? "replay" : "repeat", findings.command("replay", first));
  if (const auto file = findings.scenario_files.find(first.key.id); file != findings.scenario_files.end()) {
    text += fmt::format("  scenario: {}\n", printable(file->second));
  }
  if (first.verdict == "failed" && findings.real_target.empty())
    text += fmt::format("  shrink: {}\n", findings.command("shrink", first));
  if (!annotations) return text;
  for (const RunRow* run : group) {
    text += fmt::format("::error title={} seed {}::{}\n", annotation_text(run->key.scenario, "%:,"), run->key.seed,
                        annotation_text(run->check + ": " + run->what, "%"));
  }
  return text;
}

std::string applications_clause(const SweptPrograms& programs) {
  if (programs.applications.empty()) return "";
  std::set<std::string> times;
  std::size_t faults = 0;
  std::size_t faults_run = 0;
  std::size_t unchecked = 0;
  for (const auto& [scenario, one] : programs.applications) {
    times.insert(one.time_name);
    faults += one.faults;
    faults_run += one.faults_run.size();
    if (!one.checks_results) ++unchecked;
  }
  const std::string where = unchecked < programs.applications.size() ? " in " + counted(unchecked, "scenario") : "";
  return fmt::format("; applications in {}, {} of {} had an effect{}", fmt::join(times, " and "), faults_run,
                     counted(faults, "fault"), unchecked == 0 ? "" : "; results NOT checked" + where);
}

std::string sweep_verdict_line(const SweepOutcome& outcome, const SweepFindings& findings, bool varied) {
  const std::size_t runs = outcome.runs.size();
  const auto part = [](auto count, std::string_view what) {
    return count == 0 ? std::string{} : fmt::format(", {} {}", count, what);
  };
  const bool only_interrupted = outcome.interrupted && outcome.broken().empty() && !outcome.aborted;
  const std::string verdict = only_interrupted ? "interrupted: no failure in"
                              : outcome.good() ? fmt::format("passed: {} of", runs)
                                               : fmt::format("FAILED: {} of", outcome.broken().size());
  return fmt::format("{} {} of {}{}{}{}{}{}{}{}{}{}\n", verdict, counted(runs, "run"),
                     outcome.generated ? "generated scenarios"
                                       : counted(static_cast<std::int64_t>(outcome.scenarios), varied ? "variant" : "scenario"),
                     part(std::ranges::count_if(outcome.runs, &RunRow::inconclusive), "of them inconclusive"),
                     part(outcome.inconclusive, "more inconclusive"), part(outcome.branches, "forked"),
                     part(outcome.known, "already in the database"), part(outcome.verified, "verified"),
                     part(outcome.left, "not run"), outcome.interrupted && !only_interrupted ? ", interrupted" : "",
                     outcome.generated ? "" : loss_clause(findings.total), applications_clause(findings.programs));
}

// CI systems show the end of a log.
std::string failed_checks_line(const SweepOutcome& outcome) {
  std::map<std::string, std::int64_t> runs;
  for (const RunRow* run : outcome.broken()) {
    if (!run->inconclusive() && !run->check.empty()) ++runs[run->check];
  }
  std::vector<std::string> checks;
  checks.reserve(runs.size());
  for (const auto& [check, count] : runs) checks.push_back(fmt::format("{} in {}", printable(check), counted(count, "run")));
  return checks.empty() ? "" : fmt::format("failed check{}: {}\n", checks.size() == 1 ? "" : "s", fmt::join(checks, ", "));
}

// Lists the faults that were missing from the most runs.
std::string unfired_fault_lines(const SweptPrograms& programs) {
  constexpr std::size_t listed_max = 5;
  std::multimap<std::uint64_t, std::string, std::greater<>> by_runs;
  for (const auto& [fault, runs] : programs.unfired_faults)
    by_runs.emplace(runs, fmt::format("{} of {}", fault.second, fault.first));
  std::string text;
  std::size_t listed = 0;
  for (const auto& [runs, name] : by_runs) {
    if (listed++ == listed_max)
      return text + fmt::format("\nnever fired in some runs: {} more; see --json", by_runs.size() - listed_max);
    text += fmt::format("\nnever fired in {}: {}", counted(runs, "new run"), printable(name));
  }
  return text;
}

std::string swept_server_programs_lines(const SweepOutcome& outcome, const SweepFindings& findings) {
  std::string text = fmt::format("on {}: checks that need the servers' internal state did not run; ignored: CPU costs",
                                 printable(findings.server_programs));
  for (const std::string& key : findings.programs.ignored_settings) text += ", " + key;
  // The faults of different generated scenarios share their names.
  if (!outcome.generated) text += unfired_fault_lines(findings.programs);
  if (const std::int64_t faults = findings.programs.faults_checked; outcome.generated && faults > 0) {
    text += fmt::format("\n{} with an effect checked in {}, {:.0f} per CPU-hour", counted(faults, "fault"),
                        counted(findings.programs.episodes_checked, "episode"),
                        static_cast<double>(faults) * 3600 / outcome.cpu.count());
  }
  for (const auto& [id, bug] : findings.programs.known_bugs)
    text += fmt::format("\n{} resembles a known Kafka bug: {}", printable(id), bug);
  const std::set<std::string>& exits = findings.programs.server_exits;
  if (exits.empty()) return text + '\n';
  return text + fmt::format("\nserver exits not caused by the harness in {}, such as {}\n", counted(exits.size(), "new run"),
                            printable(*exits.begin()));
}

std::string sweep_effort_line(const SweepOutcome& outcome, const SweepFindings& findings, bool explored) {
  if (!findings.real_target.empty()) {
    return fmt::format("{:.1f} s on the target {}, with the checks on client history only\n", outcome.wall.count(),
                       printable(findings.real_target));
  }
  double virtual_s = 0;
  for (const RunRow& run : outcome.runs) virtual_s += run.virtual_s;
  std::string text = fmt::format("{:.1f} s, {:.{}f} runs/s", outcome.wall.count(), outcome.runs_a_second,
                                 findings.server_programs.empty() ? 1 : 3);
  if (virtual_s > 0) text += ", " + virtual_time_text(virtual_s);
  if (!findings.server_programs.empty()) return text + '\n' + swept_server_programs_lines(outcome, findings);
  // The probes are in Squall's own servers, so they describe only a search for bugs in those.
  if (outcome.generated || explored) {
    text += fmt::format("; {} of {} coverage probes reached", outcome.reached.points - outcome.reached.never.size(),
                        outcome.reached.points);
    if (outcome.states > 0) text += fmt::format(", {} cluster states", outcome.states);
  }
  return text + '\n';
}

}  // namespace

std::int64_t Reached::share() const {
  const auto count = static_cast<std::int64_t>(points);
  return count == 0 ? scenarios::probability_certain
                    : (count - static_cast<std::int64_t>(never.size())) * scenarios::probability_certain / count;
}

Reached reached_of(Database& results) {
  Reached reached;
  for (const auto& [point, runs] : results.reached()) {
    ++reached.points;
    if (runs == 0) reached.never.push_back(point);
  }
  return reached;
}

std::vector<const RunRow*> SweepOutcome::broken() const {
  std::vector<const RunRow*> list;
  for (const RunRow& run : runs) {
    if (!run.held()) list.push_back(&run);
  }
  return list;
}

// The many short runs of components, which have no virtual time, must not hide clusters that do nothing.
bool SweepOutcome::mostly_conclusive() const {
  const auto clusters = std::ranges::count_if(runs, [](const RunRow& run) { return run.virtual_s > 0 || !run.held(); });
  return std::cmp_less_equal(inconclusive_clusters, clusters) && inconclusive <= runs.size();
}

std::string SweepOutcome::coverage_shortfall() const {
  return fmt::format("{} of the coverage probes were reached, and --reach requires {}", percent(reached.share()),
                     percent(reach_wanted));
}

JsonView SweepFindings::variant_of(const RunRow& run) const {
  for (const JsonView one : by_scenario.elements()) {
    if (one["scenario"].string() == run.key.scenario) return one["variant"];
  }
  return {};
}

std::string SweepFindings::command(std::string_view subcommand, const RunRow& run) const {
  if (!real_target.empty()) {
    const auto scenario = scenario_files.find(run.key.id);
    return scenarios::repeat_command(program, scenario == scenario_files.end() ? run.key.scenario : scenario->second,
                                     run.key.seed, target_option);
  }
  const auto file = bundle_files.find(run.key.id);
  return command_line(program, subcommand, file == bundle_files.end() ? run.key.id : file->second);
}

std::string worst_run_lines(JsonView impact) {
  const JsonView worst = impact["worst_run"];
  const std::string chain = explanation_lines(worst["explanations"]);
  return chain.empty() ? "" : fmt::format("worst run: {}\n{}", printable(text_of(worst, "id")), chain);
}

std::string sweep_text(const SweepOutcome& outcome, const SweepFindings& findings, Reader& reader, SweepTextOptions options) {
  std::string text;
  for (const FailureGroup& group : findings.groups) {
    text += failure_group_text(group, findings, reader, options.github_annotations) + '\n';
  }
  const JsonView impact = findings.total;
  const std::int64_t worst = integer_of(impact["worst_run"], "run");
  // A failed run was explained with its group.
  const bool worst_passed =
      std::ranges::any_of(outcome.runs, [&](const RunRow& run) { return run.number == worst && run.held(); });
  for (const std::string& part : {worst_passed ? worst_run_lines(impact) : "", impact_lines(impact, SummaryLength::screen),
                                  impact_table(findings.by_scenario, SummaryLength::screen)}) {
    // The impact of random faults on random settings says nothing about a cluster.
    if (!part.empty() && !outcome.runs.empty() && !outcome.generated) text += fmt::format("{}\n", part);
  }
  text += sweep_verdict_line(outcome, findings, options.varied);
  text += sweep_effort_line(outcome, findings, options.explored);
  for (const std::string& mode : findings.programs.modes) text += fmt::format("applications ran in {}\n", printable(mode));
  for (const std::string& problem : findings.programs.problems) text += fmt::format("problem: {}\n", printable(problem));
  if (options.fault_statistics) text += scenarios::struck_table(outcome.faults.struck);
  // A short search has not generated every kind yet, so the list would only bury its failure.
  const bool names_unused_faults = !outcome.generated || options.fault_statistics;
  if (names_unused_faults && !outcome.faults.never.empty() && !outcome.runs.empty()) {
    text += fmt::format("{} of {} kinds of faults never had an effect: {}\n", outcome.faults.never.size(), outcome.faults.kinds,
                        fmt::join(outcome.faults.never, ", "));
  }
  if (const std::size_t omitted = findings.without_run.size(); omitted > 0 && !outcome.runs.empty()) {
    text += fmt::format("the sweep stopped early: {} of {} scenarios had no run\n", omitted,
                        findings.by_scenario.elements().size());
  }
  if (outcome.runs.empty()) {
    const bool had_none = outcome.left == 0 && !outcome.interrupted && !outcome.aborted && outcome.inconclusive == 0;
    text += fmt::format("inconclusive: no runs{}\n", had_none ? "; the sweep has more shards than runs" : "");
  }
  if (!outcome.mostly_conclusive()) text += "inconclusive: most generated runs did too little to test anything\n";
  if (outcome.reached_enough()) return text + failed_checks_line(outcome);
  text += fmt::format("coverage is {}, and --reach requires {}; no run reached these probes:\n",
                      percent(outcome.reached.share()), percent(outcome.reach_wanted));
  for (const std::string& point : outcome.reached.never) text += fmt::format("  {}\n", printable(point));
  return text + failed_checks_line(outcome);
}

}  // namespace squall::reports
