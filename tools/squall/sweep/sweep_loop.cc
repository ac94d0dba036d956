#include "tools/squall/sweep/sweep_loop.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <thread>
#include <tuple>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/crc32c.h"
#include "core/base/text.h"
#include "core/protocol/sasl/key_cache.h"
#include "core/runtime/linux/installation.h"
#include "reports/database/database.h"
#include "reports/sweep/sweep_report.h"
#include "sim/runner/hosted_result.h"
#include "sim/runner/runner.h"
#include "sim/scenario/language/vocabulary.h"
#include "sim/scenario/plan/real_run_id.h"
#include "sim/serve/whole_file.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/world/trace.h"
#include "tools/squall/commands/commands.h"
#include "tools/squall/host/child_runs.h"
#include "tools/squall/host/cpu_time.h"
#include "tools/squall/host/freed_memory.h"
#include "tools/squall/host/status_line.h"
#include "tools/squall/sweep/compiler_counters.h"
#include "tools/squall/sweep/differential.h"
#include "tools/squall/sweep/explorer.h"
#include "tools/squall/sweep/failure_line.h"
#include "tools/squall/sweep/needed_fault_search.h"
#include "tools/squall/sweep/result_trimmer.h"
#include "tools/squall/sweep/sweep_findings.h"
#include "tools/squall/sweep/sweep_jobs.h"
#include "tools/squall/sweep/sweep_results.h"

namespace squall::tools {
namespace {

// What the faults of a sweep did, by kind: one that never changes anything tests nothing, and nobody would notice.
reports::FaultLedger ledger_of(reports::Database& results, const std::vector<SweepScenario>& scenarios) {
  reports::FaultLedger ledger;
  for (reports::StruckRow& row : results.struck()) {
    ledger.struck.push_back({std::move(row.fault), std::move(row.what), row.injected, row.changed, row.effects});
  }
  std::set<scenarios::FaultKind> asked;
  for (const SweepScenario& one : scenarios) {
    for (const scenarios::FaultSpec& fault : one.scenario.faults) asked.insert(fault.kind);
    if (!one.scenario.swarm) continue;
    for (const scenarios::FaultKind kind : one.scenario.swarm->kinds) asked.insert(kind);
  }
  ledger.kinds = asked.size();
  for (const scenarios::FaultKind kind : asked) {
    // A region loss is counted as the power cuts that it consists of.
    const bool is_region = kind == scenarios::FaultKind::lose_region;
    const std::string_view name = scenarios::fault_info(is_region ? scenarios::FaultKind::power_cut : kind).name;
    const auto changed = [&](const scenarios::StruckKind& row) { return row.fault == name && row.changed > 0; };
    if (std::ranges::none_of(ledger.struck, changed)) ledger.never.emplace_back(name);
  }
  return ledger;
}

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr std::chrono::seconds commit_every{1};
constexpr double cpu_overrun = 1.07;  // of a search on server programs

volatile std::sig_atomic_t interrupted = 0;

// A generated run takes a fraction of a second, so a hang is reported sooner.
constexpr std::chrono::seconds generated_run_limit{30};

std::chrono::seconds run_limit_of(const SweepSettings& settings) {
  if (!settings.server_programs.empty()) return hosted_run_limit;
  return settings.generated ? generated_run_limit : run_limit;
}

std::expected<std::optional<Seconds>, std::string> parse_budget(std::string_view option, const std::string& text) {
  if (text.empty()) return std::nullopt;
  const auto budget = scenarios::parse_quantity(text, scenarios::Unit::duration);
  if (!budget) return std::unexpected(fmt::format("{}: {}", option, budget.error()));
  if (*budget <= 0) return std::unexpected(fmt::format("{}: must be more than 0s", option));
  return std::chrono::nanoseconds{*budget};
}

// Tells the runs of one build from another's.
std::string program_digest() {
  std::ifstream file{runtime::program_file(), std::ios::binary};
  std::string block(std::size_t{64} << 10, '\0');
  std::uint32_t digest = 0;
  while (file.read(block.data(), std::ssize(block)).gcount() > 0)
    digest = crc32c(as_bytes(block).first(static_cast<std::size_t>(file.gcount())), digest);
  return fmt::format("{:08x}", digest);
}

class Sweep {
 public:
  Sweep(const SweepArguments& arguments, const SweepSettings& settings, RunSource& source, reports::Database results)
      : arguments_{arguments},
        settings_{settings},
        source_{source},
        results_{std::move(results), arguments.timelines, settings.generated} {
    if (arguments.explore) explorer_.emplace();
    if (!arguments.against.empty()) differential_.emplace(arguments);
  }

  int go() {
    results_.add_variants(settings_.scenarios);
    commit();
    while (error().empty()) {
      while (children_.running() < parallel_runs() && !is_over() && start_next()) {
      }
      if (children_.running() == 0) break;
      for (EndedRun& ended : children_.wait(std::chrono::milliseconds{200})) take(std::move(ended));
      if (Clock::now() - committed_ > commit_every) commit();
      if (interrupted != 0 || abandons_runs()) break;
      progress();
    }
    clear_status();
    shard_.state = final_state();
    commit();
    return report();
  }

 private:
  struct Running {
    PlannedRun run;
    Clock::time_point begun;
  };

  [[nodiscard]] const std::string& error() const { return cannot_start_.empty() ? results_.error() : cannot_start_; }
  // In real time, parallel runs would share the programs' files. The first run shows the mode.
  [[nodiscard]] std::size_t parallel_runs() const {
    return settings_.has_programs && arguments_.jobs == 0 && !results_.has_only_virtual_time() ? 1 : settings_.jobs;
  }
  [[nodiscard]] Seconds elapsed() const { return Clock::now() - begun_; }
  [[nodiscard]] bool is_out_of_time() const {
    return (settings_.budget && elapsed() + needed_faults_.reserve(*settings_.budget, settings_.jobs) >= *settings_.budget) ||
           (settings_.cpu_budget && cpu_time() + needed_faults_.reserve(*settings_.cpu_budget, 1) >= *settings_.cpu_budget);
  }
  // As wall time, with all jobs busy.
  [[nodiscard]] Seconds reserved_time() const {
    if (!settings_.cpu_budget) return needed_faults_.reserve(settings_.budget.value_or(Seconds{}), settings_.jobs);
    return needed_faults_.reserve(*settings_.cpu_budget, 1) / static_cast<double>(settings_.jobs);
  }
  [[nodiscard]] Seconds cpu_time() const { return keeps_failures() ? cpu_time_with_children() : children_.cpu_time(); }
  // A generated run on server programs can take minutes. The first one always finishes, so that the search has a result.
  [[nodiscard]] bool abandons_runs() {
    if (!keeps_failures() || results_.ended() == 0 || !(uses_reserved_wall_time() || exceeds_cpu_budget())) return false;
    for (const auto& [job, one] : running_)
      fmt::print(stderr, "seed {} is not checked, because the {}budget ended its run\n", one.run.seed,
                 settings_.cpu_budget ? "CPU " : "");
    return true;
  }
  [[nodiscard]] bool uses_reserved_wall_time() const {
    const Seconds reserve = needed_faults_.reserve(settings_.budget.value_or(Seconds{}), settings_.jobs);
    return reserve > Seconds{} && elapsed() + reserve >= settings_.budget;
  }
  [[nodiscard]] bool exceeds_cpu_budget() {
    if (!settings_.cpu_budget) return false;
    if (Clock::now() < next_cpu_reading_) return false;
    const Seconds left = *settings_.cpu_budget * cpu_overrun - needed_faults_.reserve(*settings_.cpu_budget, 1) - cpu_time();
    next_cpu_reading_ = Clock::now() + std::chrono::duration_cast<Clock::duration>(left / (2 * settings_.jobs));
    return left <= Seconds{};
  }
  // Each variant has a limit of its own, so that one variant's failures leave the others' results complete.
  [[nodiscard]] bool hit_failure_limit(const SweepScenario& one) const {
    const std::uint64_t failed =
        one.variant ? results_.failed(one.scenario.name) : results_.failed() - results_.programs().known_bugs.size();
    return settings_.failures_max != 0 && failed >= settings_.failures_max;
  }
  [[nodiscard]] bool is_over() const {
    return is_out_of_time() ||
           std::ranges::all_of(settings_.scenarios, [this](const SweepScenario& one) { return hit_failure_limit(one); });
  }
  [[nodiscard]] std::string final_state() const {
    if (results_.stored() == source_.total()) return "finished";
    if (interrupted != 0) return "interrupted";
    if (!error().empty() || results_.stored() < results_.ended()) return "error";
    if (!source_.total() && (is_out_of_time() || !is_over())) return "finished";
    return is_out_of_time() ? "budget" : "failures";
  }

  [[nodiscard]] const scenarios::Scenario& scenario_of(const PlannedRun& run) const {
    return run.generated ? *run.generated : settings_.scenarios[run.scenario].scenario;
  }
  [[nodiscard]] reports::RunKey key_of(const PlannedRun& run) const {
    const scenarios::Scenario& scenario = scenario_of(run);
    const std::string id =
        scenarios::id_with_programs(scenarios::RunId{scenario.name, run.seed, scenario.digest}.to_string(), scenario);
    return {settings_.real_target.empty() ? id : scenarios::id_on_real_target(id, settings_.real_target), scenario.name,
            run.seed};
  }

  // Every hundredth run with 1 %, whoever runs it.
  [[nodiscard]] bool verifies(const ChildJob& job) const {
    const std::uint64_t drawn =
        sim::combine(job.seed, job.subject + 1) % static_cast<std::uint64_t>(scenarios::probability_certain);
    return static_cast<std::int64_t>(drawn) < settings_.verify;
  }

  // False when there is no run left, or none can be started.
  bool start_next() {
    while (true) {
      const auto next = source_.next(counts_);
      if (!next) {
        cannot_start_ = next.error();
        source_failed_ = true;
      }
      if (!next || !*next) return false;
      const PlannedRun& run = **next;
      const reports::RunKey key = key_of(run);
      // A mutation may repeat a scenario that this sweep has run.
      const bool repeats = run.generated && !generated_ids_.insert(key.id).second;
      const bool wanted = !repeats && !hit_failure_limit(settings_.scenarios[run.scenario]);
      // A stored run says nothing about the applications as they are now.
      if (wanted && (!scenario_of(run).applications.empty() || !results_.take_known(key))) return error().empty() && start(run);
      if (wanted && differential_) differential_->take_known({arguments_, key});
      source_.ended(run, {});
      if (is_over() || interrupted != 0) return false;
    }
  }

  bool start(const PlannedRun& run) {
    const ChildJob job{run.scenario, run.seed, run.generated ? run.generated->text : ""};
    if (verifies(job)) ++verified_;
    running_.emplace(std::tuple{job.subject, job.seed, job.input}, Running{run, Clock::now()});
    const bool begun = children_.start(job);
    if (!begun) cannot_start_ = "cannot start a process; lower --jobs";
    return begun;
  }

  // A run on server programs is too costly to repeat just for its logs.
  [[nodiscard]] bool keeps_failures() const { return settings_.generated && !settings_.server_programs.empty(); }

  std::expected<void, std::string> save_files(const PlannedRun& run, EndedRun& ended) {
    if (!differential_ && !keeps_failures()) return {};
    const reports::RunKey key = key_of(run);
    const RunFolder folder{arguments_, key};
    if (differential_) {
      if (auto taken = differential_->take(scenario_of(run), folder, ended); !taken || !keeps_failures()) return taken;
    }
    return folder.keep_if_failed(scenario_of(run), last_report_of(ended, key.id));
  }

  // A long search may be killed before its report.
  void write_failure(const PlannedRun& run, const reports::RunRow& row) {
    const std::string path = collector_.write_failure(settings_.scenarios[run.scenario], row);
    if (path.empty() || !settings_.generated) return;
    clear_status();
    fmt::print(stderr, "found a failure: {}\n", printable(path));
  }

  void note_failure(const PlannedRun& run, scenarios::Failure failure) {
    const reports::RunKey key = key_of(run);
    const auto& known = results_.programs().known_bugs;
    needed_faults_.add(key.id, {arguments_, key}, {scenario_of(run), std::move(failure)},
                       known.contains(key.id) ? known.at(key.id) : "");
  }

  void take(EndedRun ended) {
    const Running running = std::move(running_.extract({ended.job.subject, ended.job.seed, ended.job.input}).mapped());
    RunFeedback feedback{.coverage = take_coverage(ended.output)};
    auto failure = take_failure_line(ended.output);
    if (const auto saved = save_files(running.run, ended); !saved) cannot_start_ = saved.error();
    const std::uint64_t not_passed = results_.failed() + results_.skipped();
    const std::size_t earlier = results_.runs().size();
    results_.take(scenario_of(running.run), key_of(running.run), std::move(ended));
    for (const reports::RunRow& row : std::span{results_.runs()}.subspan(earlier)) write_failure(running.run, row);
    if (failure) note_failure(running.run, *std::move(failure));
    feedback.reserved = reserved_time();
    feedback.wall = Clock::now() - running.begun;
    feedback.passed = results_.failed() + results_.skipped() == not_passed;
    // A probe that only a component search has reached is still new for a cluster.
    if (!scenario_of(running.run).component) feedback.new_items = counts_.add(feedback.coverage);
    source_.ended(running.run, feedback);
  }

  // In the process of a run.
  [[nodiscard]] int run_job(const ChildJob& job) {
    const scenarios::Scenario& listed = settings_.scenarios[job.subject].scenario;
    std::optional<scenarios::Scenario> generated;
    if (!job.input.empty()) generated = scenarios::parse_scenario(job.input, listed.name, listed.name).value();
    if (settings_.generated && settings_.server_programs.empty()) use_huge_pages();
    CoverageRecorder coverage;
    const CompilerCounters counters;
    RunArguments run;
    run.loaded = generated ? &*generated : &listed;
    run.seed = job.seed;
    run.verify = verifies(job);
    run.json = true;
    run.target = arguments_.target;
    run.keep = arguments_.keep;
    run.on_state = [&coverage](const scenarios::ReachedState& state) { coverage.state(state); };
    std::vector<scenarios::Firing> firings;
    std::string failure;
    if (keeps_failures()) run.on_fault = [&firings](const scenarios::Firing& firing) { firings.push_back(firing); };
    run.on_end = [&](scenarios::RunResult& result) {
      if (keeps_failures() && result.hosted) failure = failure_line(*run.loaded, result, firings);
      coverage.ended(result.events);
      if (result.hosted) {
        for (const std::uint64_t seen : result.hosted->evidence.observations) coverage.state({.number = seen});
      }
      if (!differential_) trimmer_.trim(result);
    };
    if (explorer_) run.on_reached = explore({listed.name, job.seed, listed.digest});
    // Each run on server programs has a new process, which therefore knows of it.
    const auto folder = [&] { return RunFolder{arguments_, key_of(running_.at({job.subject, job.seed, job.input}).run)}; };
    if (keeps_failures() && run.keep.empty()) run.keep = folder().servers();
    const int code = differential_ ? differential_->run_both_sides(run, folder()) : run_command(run);
    fmt::print("{}{}", failure, coverage.line(counters.reached()));
    if (explorer_ && explorer_->is_branch()) {
      std::fflush(stdout);
      std::_Exit(code);
    }
    return code;
  }

  [[nodiscard]] scenarios::OnReached explore(scenarios::RunId root) {
    explorer_->begin_run();
    return [this, id = std::move(root)](std::uint64_t step, const std::vector<const ReachedPoint*>& points) mutable {
      const auto branch_at = [&](std::uint64_t seed) {
        scenarios::RunId branch = id;
        branch.branches.push_back({step, seed});
        return branch;
      };
      const auto seed = explorer_->at(points, [&](std::uint64_t one, int status) {
        if (const std::string death = death_of(status); !death.empty()) {
          fmt::print("{}\n", death_report(death, branch_at(one).to_string()));
        }
      });
      if (seed) id = branch_at(*seed);
      return seed;
    };
  }

  void commit() {
    shard_.done = results_.stored();
    shard_.planned = source_.total().value_or(shard_.done);
    results_.record_progress(shard_);
    results_.commit();
    committed_ = Clock::now();
  }

  [[nodiscard]] std::uint64_t left() const { return source_.total().value_or(results_.ended()) - results_.ended(); }
  [[nodiscard]] double runs_a_second() const {
    return static_cast<double>(results_.ended() - results_.known()) / std::max(elapsed().count(), 0.001);
  }

  void progress() {
    if (!settings_.shows_progress || !is_status_due()) return;
    const std::optional<std::uint64_t> total = source_.total();
    // There is no rate until a new run has ended.
    const double rate = runs_a_second();
    double more = total && rate > 0 ? static_cast<double>(left()) / rate : HUGE_VAL;
    if (settings_.budget) more = std::min(more, (*settings_.budget - elapsed()).count());
    if (settings_.cpu_budget) {
      more = std::min(more, (*settings_.cpu_budget - cpu_time()).count() / static_cast<double>(settings_.jobs));
    }
    std::string text =
        fmt::format("{}{} runs, {} failed", results_.ended(), total ? fmt::format(" of {}", *total) : "", results_.failed());
    if (rate > 0) text += fmt::format(", {:.{}f} runs/s", rate, rate < 1 ? 3 : 1);
    if (results_.virtual_s() > 0)
      text += fmt::format(", {:.0f} x real time", results_.virtual_s() / std::max(elapsed().count(), 0.001));
    if (std::isfinite(more)) text += fmt::format(", {:.0f} s left", std::max(more, 0.0));
    show_status(text);
  }

  // Uses what is left of the budget, and adds its own time to `outcome`.
  std::map<std::string, reports::FailureNeeds> find_needed_faults(reports::SweepOutcome& outcome) {
    constexpr Seconds no_limit = std::chrono::days{1};
    children_.stop();
    const Seconds wall = settings_.budget.value_or(no_limit) - elapsed();
    const Seconds cpu = settings_.cpu_budget.value_or(no_limit) * cpu_overrun - outcome.cpu;
    auto needs = needed_faults_.run(error().empty() ? wall : Seconds{}, cpu, interrupted);
    outcome.wall = elapsed();
    outcome.cpu += needed_faults_.cpu_time_used();
    return needs;
  }

  // What was found is told whatever else went wrong.
  int report() {
    std::ranges::sort(results_.runs(), {},
                      [](const reports::RunRow& one) { return std::tie(one.key.scenario, one.key.seed, one.key.id); });
    reports::SweepOutcome outcome{.runs = results_.runs(),
                                  .scenarios = settings_.scenarios.size(),
                                  .branches = results_.runs().size() + results_.skipped() - results_.ended(),
                                  .known = results_.known(),
                                  .verified = verified_,
                                  .left = left(),
                                  .reached = reports::reached_of(results_.database()),
                                  .reach_wanted = settings_.reach,
                                  .faults = ledger_of(results_.database(), settings_.scenarios),
                                  .wall = elapsed(),
                                  .runs_a_second = runs_a_second(),
                                  .interrupted = interrupted != 0,
                                  .generated = settings_.generated,
                                  .inconclusive = results_.skipped(),
                                  .inconclusive_clusters = results_.skipped_clusters(),
                                  .states = counts_.states(),
                                  .cpu = cpu_time(),
                                  .aborted = source_failed_};
    collector_.collect();
    reports::SweepFindings findings = collector_.findings();
    if (keeps_failures()) findings.programs.needs = find_needed_faults(outcome);
    if (differential_) findings.differences = differential_->differences().to_json();
    const reports::SweepTextOptions options{.varied = !arguments_.vary.empty(),
                                            .fault_statistics = arguments_.faults,
                                            .github_annotations = std::getenv("GITHUB_ACTIONS") != nullptr,
                                            .explored = arguments_.explore};
    fmt::print("{}", arguments_.json ? reports::sweep_json(outcome, findings, collector_.reader())
                                     : reports::sweep_text(outcome, findings, collector_.reader(), options));
    if (differential_ && !arguments_.json) fmt::print("{}", differential_->differences().to_text());
    const bool written =
        arguments_.junit.empty() || write_whole(arguments_.junit, reports::sweep_junit(outcome, findings, collector_.reader()));
    const std::string& problem = error().empty() ? collector_.error() : error();
    if (!written) complain(printable(arguments_.junit) + " cannot be written", false, exit_usage);
    if (!problem.empty()) complain(printable(problem), false, exit_usage);
    if (source_failed_) return exit_harness;
    if (!written || !problem.empty()) return exit_usage;
    if (interrupted != 0) return 128 + interrupted;
    if (results_.harness_failed()) return exit_harness;
    return outcome.good() ? exit_held : exit_failed;
  }

  const SweepArguments& arguments_;
  const SweepSettings& settings_;
  RunSource& source_;
  SweepResults results_;
  FindingsCollector collector_{results_, settings_, arguments_};
  reports::ShardProgress shard_{fmt::format("{:08x}", crc32c(as_bytes(settings_.identity))),
                                settings_.description,
                                settings_.shard.index,
                                settings_.shard.count,
                                0,
                                0,
                                "running"};
  ResultTrimmer trimmer_{!arguments_.results.empty(), arguments_.timelines};
  std::optional<Explorer> explorer_;
  std::optional<Differential> differential_;
  // The CPU time of programs counts only once their run's process has exited.
  ChildRuns children_{run_limit_of(settings_), settings_.has_programs || !settings_.server_programs.empty() ? 1 : small_runs,
                      [this](const ChildJob& job) { return run_job(job); }};
  std::map<std::tuple<std::size_t, std::uint64_t, std::string>, Running> running_;  // by the members of ChildJob
  std::set<std::string> generated_ids_;
  CoverageCounts counts_;
  bool source_failed_ = false;
  std::uint64_t verified_ = 0;
  NeededFaultSearch needed_faults_{settings_};
  std::string cannot_start_;
  Clock::time_point begun_ = Clock::now();
  Clock::time_point committed_ = begun_;
  Clock::time_point next_cpu_reading_ = begun_;
};

}  // namespace

std::expected<SweepSettings, std::string> common_sweep_settings(const SweepArguments& arguments) {
  SweepSettings settings;
  if (!arguments.shard.empty()) {
    const auto shard = parse_shard(arguments.shard);
    if (!shard) return std::unexpected(shard.error());
    settings.shard = *shard;
  }
  const auto verify = scenarios::parse_quantity(arguments.verify, scenarios::Unit::probability);
  if (!verify) return std::unexpected("--verify: " + verify.error());
  settings.verify = *verify;
  const auto reach = scenarios::parse_quantity(arguments.reach, scenarios::Unit::probability);
  if (!reach) return std::unexpected("--reach: " + reach.error());
  settings.reach = *reach;
  settings.shows_progress = !arguments.json;
  const auto budget = parse_budget("--budget", arguments.budget);
  if (!budget) return std::unexpected(budget.error());
  settings.budget = *budget;
  const auto cpu_budget = parse_budget("--cpu-budget", arguments.cpu_budget);
  if (!cpu_budget) return std::unexpected(cpu_budget.error());
  settings.cpu_budget = *cpu_budget;
  settings.failures_max = arguments.failures.value_or(arguments.vary.empty() ? 1 : 0);
  settings.jobs = arguments.jobs != 0 ? arguments.jobs : std::max(1U, std::thread::hardware_concurrency());
  return settings;
}

int run_sweep(const SweepArguments& arguments, const SweepSettings& settings, RunSource& source) {
  const auto reject = [&](const std::string& why) { return complain(printable(why), arguments.json, exit_usage); };
  if (would_overwrite(arguments.junit, arguments.results)) return reject("--results and --junit name the same file");
  if (!arguments.junit.empty() && !can_be_written(arguments.junit)) return reject(arguments.junit + " cannot be written");
  // Opened last, because opening creates or upgrades the file.
  // Each target counts as a build of its own, so that reports do not mix their figures.
  const std::string& target = settings.real_target.empty() ? settings.server_installations : settings.real_target;
  const std::string program = target.empty() ? program_digest() : scenarios::id_on_real_target(program_digest(), target);
  auto results = reports::Database::open(arguments.results, program, arguments.label);
  if (!results) return reject(results.error());
  std::signal(SIGINT, [](int signal) { interrupted = signal; });
  std::signal(SIGTERM, [](int signal) { interrupted = signal; });
  keep_freed_memory();
  protocol::sasl::cache_derived_keys();
  return Sweep{arguments, settings, source, std::move(*results)}.go();
}

}  // namespace squall::tools
