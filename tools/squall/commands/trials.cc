#include "tools/squall/commands/trials.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <set>
#include <sstream>
#include <thread>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "reports/chain/chain_subject.h"
#include "reports/commands/error.h"
#include "reports/playback/playback_json.h"
#include "reports/run/diagnosis.h"
#include "reports/run/report.h"
#include "sim/scenario/language/scenario.h"
#include "sim/search/shrink/failure.h"
#include "sim/targets/process/target_choice.h"
#include "sim/verdict/phase_names.h"
#include "tools/squall/host/bundle.h"
#include "tools/squall/host/child_runs.h"
#include "tools/squall/host/exit_codes.h"

namespace squall::tools {
namespace {

using scenarios::Failure;
using scenarios::Firing;

// The run under way: a failed assert is told of without a context.
struct Told {
  sim::Simulation* simulation = nullptr;
  bool is_component = false;
  Instant begun{};  // 0: the workloads have not begun
  // For each firing, the size of the fault ledger after it.
  std::vector<std::size_t> ledger_sizes;
};
Told told;

// A firing owns the ledger entries since the one before it.
void say_firings_without_effect(const std::vector<sim::FaultEntry>& ledger) {
  std::size_t entry = 0;
  for (std::size_t firing = 0; firing < told.ledger_sizes.size(); ++firing) {
    bool has_effect = entry == told.ledger_sizes[firing];  // unknown
    for (; entry < std::min(told.ledger_sizes[firing], ledger.size()); ++entry)
      has_effect = has_effect || ledger[entry].effects > 0;
    if (!has_effect) fmt::print("idle {}\n", firing);
  }
}

void say_failed(const scenarios::Finding& finding) {
  const Duration under_way = told.begun == Instant{} ? Duration{} : finding.at - told.begun;
  fmt::print("failed {} {} {}\n{}\n{}\n{}\n{}\n", finding.check, finding.at.time_since_epoch().count(), under_way.count(),
             finding.code, printable(finding.subject.item), partition_name_of(finding.subject), printable(finding.what));
}

void say_assert(std::string_view what, std::string_view file, int line) {
  if (told.simulation != nullptr) say_firings_without_effect(told.simulation->ledger().entries());
  if (told.simulation != nullptr || told.is_component) {
    const std::string place = fmt::format("{}:{}", file, line);
    say_failed({"nothing_asserts", fmt::format("{} ({})", what, place),
                told.simulation != nullptr ? told.simulation->now() : Instant{}, place});
  }
  std::fflush(stdout);
  std::_Exit(exit_failed);
}

std::string names_text(const std::vector<std::string>& names) {
  return names.empty() ? "-" : fmt::format("{}", fmt::join(names, ","));
}

std::vector<std::string> read_names(const std::string& text) {
  std::vector<std::string> names;
  std::istringstream all{text == "-" ? "" : text};
  for (std::string name; std::getline(all, name, ',');) names.push_back(name);
  return names;
}

}  // namespace

int run_trial(const scenarios::Scenario& scenario, std::uint64_t seed, const std::vector<scenarios::Branch>& branches,
              std::optional<Duration> until, const std::function<void(scenarios::ClusterRun&)>& advance, bool has_playback,
              const std::string& preemptions) {
  told = {};
  told.is_component = scenario.component.has_value();
  set_failure_handler(say_assert);
  scenarios::RunOptions options;
  options.seed = seed;
  options.branches = branches;
  options.until = until;
  options.preemptions = preemptions;
  if (advance) options.serve = [&](scenarios::ClusterRun& run, scenarios::ImpactMeter&) { advance(run); };
  options.ready = [](sim::Simulation& simulation) { told.simulation = &simulation; };
  options.progress = [&](const scenarios::Progress& progress) {
    if (progress.phase == scenarios::load_phase) told.begun = progress.until - scenario.run.duration;
  };
  options.on_fault = [](const Firing& firing) {
    told.ledger_sizes.push_back(told.simulation->ledger().injected());
    fmt::print("fired {} {} {} {} {} {}\n", firing.fault, firing.at.count(), firing.lasts.count(), names_text(firing.node),
               names_text(firing.from), names_text(firing.to));
  };
  options.measures_waits = runs_programs(scenario);
  std::optional<scenarios::RunRecorder> recorder;
  if (has_playback && !scenario.applications.empty()) recorder.emplace(options, scenario.run.duration);
  const auto begun = std::chrono::steady_clock::now();
  const auto result = scenarios::run_scenario_on({}, scenario, options);
  if (runs_programs(scenario)) {
    const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - begun;
    const bool has_failed = result && !result->findings.empty();
    scenarios::ReportOptions report{.wall_seconds = wall.count(), .with_logs = has_failed, .with_answer = has_failed};
    const Json playback =
        recorder && has_failed ? playback_json(*recorder, *result, answer_of(scenario, *result).focus) : Json{};
    if (!playback.is_null()) report.more_json.emplace_back("playback", playback);
    fmt::print("\n{}", result ? json_report(scenario, *result, report)
                              : reports::error_json(result.error().to_string(), exit_usage, ""));
  }
  if (!result || result->findings.empty()) return exit_held;
  say_firings_without_effect(result->faults);
  scenarios::Finding finding = result->findings.front();
  finding.what = finding_text(finding, *result);
  say_failed(finding);
  return exit_failed;
}

Json read_trial_report(const std::string& said) {
  const std::size_t before = said.find("\n{");
  if (before == std::string::npos) return {};
  return Json::parse(std::string_view{said}.substr(before, said.find('\n', before + 1) - before)).value_or(Json{});
}

Json report_of(const Failure& failure) { return Json::parse(failure.report).value_or(Json{}); }

std::optional<Failure> read_trial(const std::string& said, std::uint64_t seed) {
  Failure failure;
  failure.seed = seed;
  std::istringstream lines{said};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words{line};
    std::string kind;
    std::int64_t at = 0;
    std::int64_t length = 0;
    words >> kind;
    if (line.starts_with('{')) {
      failure.report = line;
    } else if (kind == "fired") {
      Firing firing;
      std::string node;
      std::string from;
      std::string to;
      words >> firing.fault >> at >> length >> node >> from >> to;
      firing.at = Duration{at};
      firing.lasts = Duration{length};
      firing.node = read_names(node);
      firing.from = read_names(from);
      firing.to = read_names(to);
      failure.firings.push_back(std::move(firing));
    } else if (kind == "idle") {
      words >> failure.without_effect.emplace_back();
    } else if (kind == "failed") {
      words >> failure.check >> at >> length;
      for (std::string* text : {&failure.code, &failure.item, &failure.partition, &failure.what}) std::getline(lines, *text);
      failure.at = Duration{at};
      failure.under_way = Duration{length};
      return failure;
    }
  }
  return std::nullopt;
}

namespace {

using std::chrono::steady_clock;

// Of processor time: a candidate that takes longer is no smaller; the run that failed in a sweep may take as long here.
constexpr std::chrono::seconds candidate_limit{30};
constexpr std::chrono::milliseconds patience{100};

std::size_t trial_processes() { return std::max(1U, std::thread::hardware_concurrency()); }

}  // namespace

ProcessTrials::ProcessTrials(std::chrono::duration<double> budget, std::size_t processes)
    : budget_{budget}, processes_{processes != 0 ? processes : trial_processes()}, has_given_processes_{processes != 0} {}

std::size_t ProcessTrials::batch_size() const { return 4 * processes_; }

double ProcessTrials::spent() const {
  if (stop_ != nullptr && *stop_ != 0) return 1;
  return (steady_clock::now() - begun_) / budget_;
}

void ProcessTrials::run_jobs(const std::vector<Job>& jobs, std::chrono::seconds limit, const Ended& ended) {
  const bool has_programs = !jobs.empty() && runs_programs(*jobs.front().scenario);
  const bool has_servers = has_programs && !jobs.front().scenario->cluster.programs.empty();
  if (has_programs)
    limit = has_servers || jobs.front().scenario->run.duration > std::chrono::minutes{3} ? hosted_run_limit : run_limit;
  ChildRuns children{limit, has_programs ? 1 : small_runs, [&](const ChildJob& one) {
                       const Job& job = jobs[one.subject];
                       return run_trial(*job.scenario, job.seed, job.branches, job.until, nullptr, true, job.preemptions);
                     }};  // ends those that are left
  std::set<std::size_t> under_way;
  std::size_t next = 0;
  std::size_t wanted = jobs.size();
  while (!over()) {
    while (next < wanted && children.running() < processes_) {
      if (!children.start({next, jobs[next].seed})) break;
      under_way.insert(next++);
      ++runs_;
    }
    // If there was no room for a process, the next turn tries again.
    if ((under_way.empty() ? next : *under_way.begin()) >= wanted) return;
    if (on_wait_) on_wait_();
    for (const EndedRun& one : children.wait(patience)) {
      under_way.erase(one.job.subject);
      if (!one.death.empty()) death_ = one.death;
      const Json report = has_servers ? read_trial_report(one.output) : Json{};
      if (report["error"].exists()) death_ = fmt::format("ended with an error ({})", report["error"].string().value_or(""));
      if (!one.death.empty() || report["error"].exists()) ++undecided_;
      wanted = std::min(wanted, ended(one.job.subject, read_trial(one.output, one.job.seed)));
    }
  }
}

std::vector<std::optional<Failure>> ProcessTrials::run(const std::vector<scenarios::Trial>& trials, const Failure& like,
                                                       Wanted wanted) {
  std::vector<Job> jobs;
  for (const scenarios::Trial& trial : trials) jobs.push_back({&trial.scenario, trial.seed, trial.until});
  std::vector<std::optional<Failure>> failures(jobs.size());
  run_jobs(jobs, candidate_limit, [&](std::size_t job, std::optional<Failure> failure) {
    if (!failure || !same_failure(*failure, like)) return jobs.size();
    failures[job] = std::move(failure);
    return wanted == Wanted::first ? job : jobs.size();  // those before it go on, and may take its place
  });
  return failures;
}

std::optional<Failure> ProcessTrials::fail(const scenarios::Scenario& scenario, std::uint64_t seed,
                                           const std::vector<scenarios::Branch>& branches, const std::string& preemptions) {
  std::optional<Failure> failure;
  run_jobs({{&scenario, seed, std::nullopt, branches, preemptions}}, run_limit, [&](std::size_t, std::optional<Failure> one) {
    failure = std::move(one);
    return std::size_t{1};
  });
  // In real time, parallel runs would share the programs' files.
  if (failure && report_of(*failure)["applications"]["time"].string() == "real" && !has_given_processes_) processes_ = 1;
  if (failure) failure->forked = !branches.empty();
  return failure;
}

}  // namespace squall::tools
