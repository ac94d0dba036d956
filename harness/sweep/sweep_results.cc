#include "harness/sweep/sweep_results.h"

#include <sstream>
#include <utility>

#include "base/text.h"
#include "harness/host/bundle.h"
#include "harness/plan/run_id.h"
#include "reports/database/reader.h"
#include "reports/run/json.h"

namespace squall::tools {
namespace {

constexpr std::string_view lost_begins = R"({"verdict":"lost")";

// Decodes the first string that follows `mark`, which ends with the opening quote, without parsing the whole object.
std::string member_text(std::string_view object, std::string_view mark) {
  const std::size_t at = object.find(mark);
  if (at == std::string_view::npos) return {};
  object.remove_prefix(at + mark.size() - 1);
  std::size_t end = 1;
  while (end < object.size() && object[end] != '"') end += object[end] == '\\' ? 2U : 1U;
  const reports::Json text = reports::Json::parse(valid_utf8(object.substr(0, end + 1)), nullptr, false);
  return text.is_string() ? text.get<std::string>() : std::string{};
}

}  // namespace

std::string death_report(const std::string& death, const std::string& id) {
  const bool is_lost = death == killed || death == silent;
  scenarios::JsonWriter json;
  json.begin_object()
      .member("verdict", is_lost ? "lost" : "failed")
      .member("id", id)
      .key("findings")
      .begin_array()
      .begin_object();
  json.member("check", "process_ends").member("what", "the run's process: " + death).end_object().end_array().end_object();
  return json.text();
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
  const auto id = scenarios::RunId::parse(member_text(said, R"("id":")"));
  if (id && !id->branches.empty())
    key.id = scenarios::RunId{scenario.name, run.seed, scenario.digest, id->branches}.to_string();
  if (said.starts_with(lost_begins)) {
    return note({key, "lost", 0, 0, "process_ends", member_text(said, R"("what":")")});
  }
  const std::string verdict = member_text(said, R"("verdict":")");
  const std::string bundle = verdict == "held" ? "" : bundle_text(scenario, key.id, member_text(said, R"("trace":")"));
  if (error_.empty() && works(database_.add(key, said, timelines_, bundle))) {
    if (key.id == run.id) ++stored_;
    if (auto row = database_.find(key); works(row)) return note(std::move(**row));
  }
  // What cannot be kept is told all the same.
  const std::string check = member_text(said, R"("check":")");
  const std::string what = member_text(said, check.empty() ? R"("gates":[")" : R"("what":")");
  note({key, verdict, 0, 0, check.empty() ? "gate" : check, what});
}

void SweepResults::note(reports::RunRow row) {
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
