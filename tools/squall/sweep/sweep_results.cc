#include "tools/squall/sweep/sweep_results.h"

#include <sstream>
#include <utility>

#include "reports/database/reader.h"
#include "reports/run/report.h"
#include "sim/scenario/plan/real_run_id.h"
#include "sim/scenario/plan/run_id.h"
#include "tools/squall/host/bundle.h"
#include "tools/squall/sweep/known_kafka_bugs.h"

namespace squall::tools {
namespace {

JsonView first_element(JsonView array) { return array.elements().empty() ? JsonView{} : array.elements().front(); }

void note_applications(const scenarios::Scenario& scenario, JsonView programs, reports::SweptApplications& into) {
  using reports::text_of;
  into.time = text_of(programs, "time");
  into.time_name = text_of(programs, "time_name");
  into.mode = text_of(programs, "mode");
  into.checks_results = programs["results_checked"].boolean().value_or(false);
  for (const JsonView name : programs["faults_run"].elements()) into.faults_run.emplace(name.string().value_or(""));
  into.faults = std::max(scenario.faults.size(), into.faults_run.size());
}

}  // namespace

std::string death_report(const std::string& death, const std::string& id) {
  const bool is_lost = death == killed || death == silent;
  return scenarios::death_json(is_lost ? "lost" : "failed", id, "the run's process: " + death);
}

bool SweepResults::take_known(const reports::RunKey& run) {
  const auto known = database_.find(run);
  if (!works(known) || !*known) return false;
  auto branches = database_.find_branches(run);
  if (!works(branches)) return false;
  ++known_;
  ++stored_;
  ++ended_;
  note(**known);
  for (reports::RunRow& branch : *branches) note(std::move(branch));
  return true;
}

void SweepResults::take(const scenarios::Scenario& scenario, const reports::RunKey& run, EndedRun ended) {
  ++ended_;
  if (ended.output.empty() && ended.death.empty()) ended.death = silent;
  if (!ended.death.empty()) {
    ended.output.erase(ended.output.rfind('\n') + 1);  // what it was about to say
    ended.output += death_report(ended.death, run.id);
  }
  std::istringstream lines{ended.output};
  for (std::string line; std::getline(lines, line);) take_line(scenario, run, line);
}

void SweepResults::take_line(const scenarios::Scenario& scenario, const reports::RunKey& run, const std::string& said) {
  reports::RunKey key = run;
  // Without programs, the members before "checks" are all that is needed here, and a small part of the line.
  const bool has_programs = !scenario.applications.empty();
  const Json head = Json::parse(said, {.replace_invalid_utf8 = true, .stop_at_key = runs_programs(scenario) ? "" : "checks"})
                        .value_or(Json{});
  const std::string verdict = reports::text_of(head, "verdict");
  const JsonView finding = first_element(head["findings"]);
  const auto id = scenarios::RunId::parse(reports::text_of(head, "id"));
  if (id && !id->branches.empty())
    key.id = scenarios::RunId{scenario.name, run.seed, scenario.digest, id->branches}.to_string();
  if (verdict == "lost") return note({key, "lost", 0, 0, "process_ends", reports::text_of(finding, "what")});
  const bool needs_bundle = verdict != "held" && scenarios::real_target_of(key.id).empty();
  const std::string bundle = !needs_bundle ? "" : bundle_text(scenario, key.id, reports::text_of(head, "trace"), nullptr, head);
  if (head["applications"].exists()) {
    note_programs(key.id, head["applications"]);
    note_applications(scenario, head["applications"], programs_.applications[key.scenario]);
  }
  const JsonView servers = head["server_programs"];
  if (!servers["exits"].elements().empty()) programs_.server_exits.insert(key.id);
  for (const JsonView setting : servers["ignored"].elements())
    programs_.ignored_settings.emplace(setting.string().value_or(""));
  for (const JsonView fault : servers["unfired_faults"].elements())
    ++programs_.unfired_faults[{scenario.name, reports::text_of(fault, "name")}];
  programs_.faults_checked += reports::integer_of(servers, "faults_checked");
  programs_.episodes_checked += reports::integer_of(servers, "episodes_checked");
  if (skips_inconclusive_ && servers.exists()) {  // only a search passes over known bugs
    const std::string_view bug = resembled_kafka_bug(head);
    if (!bug.empty()) programs_.known_bugs[key.id] = bug;
  }
  if (has_programs && error_.empty()) (void)works(database_.remove(key));
  if (error_.empty() && works(database_.add(key, said, timelines_, bundle))) {
    if (key.id == run.id) ++stored_;
    if (auto row = database_.find(key); works(row)) return note(std::move(**row));
  }
  // What cannot be kept is told all the same.
  if (finding.exists())
    return note({key, verdict, 0, 0, reports::text_of(finding, "check"), reports::text_of(finding, "what")});
  note({key, verdict, 0, 0, "gate", std::string{first_element(head["gates"]).string().value_or("")}, 0,
        head["interim_anomalies"].exists() ? "interim_anomaly" : ""});
}

void SweepResults::note_programs(const std::string& id, JsonView programs) {
  using reports::text_of;
  constexpr std::size_t problems_max = 20;
  times_.insert(text_of(programs, "time"));
  programs_.modes.insert(text_of(programs, "mode"));
  for (const JsonView one : programs["problems"].elements()) {
    if (programs_.problems.size() == problems_max) break;
    programs_.problems.insert(text_of(one, "node") + ": " + text_of(one, "what") + "; remedy: " + text_of(one, "remedy"));
  }
  if (programs["rerun"].exists())
    programs_.failures[id] = Json::object({{"diagnosis", programs["diagnosis"]}, {"rerun", programs["rerun"]}});
}

void SweepResults::note(reports::RunRow row) {
  if (skips_inconclusive_ && row.inconclusive() && row.code != "interim_anomaly") {
    ++skipped_;
    if (row.virtual_s > 0) ++skipped_clusters_;
    return;
  }
  if (!row.held()) {
    ++failed_;
    ++failed_by_scenario_[row.key.scenario];
  }
  virtual_s_ += row.virtual_s;
  if (row.verdict == "error" || row.verdict == "lost") harness_failed_ = true;
  runs_.push_back(std::move(row));
}

std::uint64_t SweepResults::failed(const std::string& scenario) const {
  const auto found = failed_by_scenario_.find(scenario);
  return found == failed_by_scenario_.end() ? 0 : found->second;
}

void SweepResults::add_variants(const std::vector<SweepScenario>& scenarios) {
  std::int64_t nth = 0;
  for (const SweepScenario& one : scenarios) {
    if (one.variant && !works(database_.add_variant(one.scenario.name, one.variant->base, nth++, one.variant->settings)))
      return;
  }
}

void SweepResults::add_bundle(std::int64_t run, std::string_view bundle) {
  if (error_.empty()) (void)works(database_.add_bundle(run, bundle));
}

void SweepResults::record_progress(const reports::ShardProgress& shard) {
  // After a write error SQLite may have rolled back runs that `shard` counts.
  if (error_.empty()) (void)works(database_.record_progress(shard));
}

void SweepResults::commit() { (void)works(database_.commit()); }

}  // namespace squall::tools
