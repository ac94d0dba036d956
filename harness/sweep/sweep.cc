#include "harness/sweep/sweep.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <optional>
#include <thread>
#include <tuple>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/text.h"
#include "harness/commands/commands.h"
#include "harness/host/child_runs.h"
#include "harness/host/freed_memory.h"
#include "harness/host/whole_file.h"
#include "harness/runner/runner.h"
#include "harness/sweep/explorer.h"
#include "harness/sweep/fault_ledger.h"
#include "harness/sweep/sweep_findings.h"
#include "harness/sweep/sweep_jobs.h"
#include "harness/sweep/sweep_results.h"
#include "harness/sweep/sweep_variants.h"
#include "reports/database/database.h"
#include "reports/sweep/sweep_report.h"
#include "sim/trace.h"

namespace squall::tools {
namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr std::chrono::seconds commit_every{1};

volatile std::sig_atomic_t interrupted = 0;

struct Settings {
  std::vector<SweepScenario> scenarios;
  Shard shard;
  std::size_t jobs = 1;
  std::uint64_t failures_max = 0;  // 0: no limit
  std::optional<Seconds> budget;
  std::int64_t verify = 0;  // in millionths
  std::int64_t reach = 0;   // likewise
};

std::expected<Settings, std::string> settings_of(const SweepArguments& arguments) {
  Settings settings;
  std::optional<scenarios::SeedRange> seeds;
  if (!arguments.seeds.empty()) {
    seeds = scenarios::parse_seed_range(arguments.seeds);
    if (!seeds) return std::unexpected(fmt::format("--seeds: \"{}\" is not a range such as 1..200", arguments.seeds));
  }
  auto found = sweep_scenarios(arguments.scenarios, seeds);
  if (found && !arguments.vary.empty()) found = sweep_variants(*found, arguments.vary, seeds);
  if (!found) return std::unexpected(found.error());
  settings.scenarios = std::move(*found);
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
  if (!arguments.budget.empty()) {
    const auto budget = scenarios::parse_quantity(arguments.budget, scenarios::Unit::duration);
    if (!budget) return std::unexpected("--budget: " + budget.error());
    if (*budget <= 0) return std::unexpected("--budget: must be more than 0s");
    settings.budget = std::chrono::nanoseconds{*budget};
  }
  settings.failures_max = arguments.failures.value_or(arguments.vary.empty() ? 1 : 0);
  settings.jobs = arguments.jobs != 0 ? arguments.jobs : std::max(1U, std::thread::hardware_concurrency());
  return settings;
}

// Tells the runs of one build from another's.
std::string program_digest() {
  std::ifstream file{"/proc/self/exe", std::ios::binary | std::ios::ate};
  std::string bytes(static_cast<std::size_t>(std::max<std::streamoff>(0, file.tellg())), '\0');
  file.seekg(0).read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  return fmt::format("{:08x}", crc32c(as_bytes(bytes)));
}

// The sweep's digest leaves out paths, which may differ between the machines that run its shards.
reports::ShardProgress initial_progress(const Settings& settings, const SweepArguments& arguments, std::uint64_t planned) {
  std::string identity;
  for (const SweepScenario& one : settings.scenarios) {
    identity += fmt::format("{} {} {}\n", one.scenario.digest, one.seeds.first, one.seeds.last);
  }
  std::string description = arguments.scenarios.empty() ? "all shipped scenarios" : arguments.scenarios.front();
  if (arguments.scenarios.size() > 1) description += fmt::format(" and {} more", arguments.scenarios.size() - 1);
  if (!arguments.vary.empty()) description += fmt::format(", {} variants", settings.scenarios.size());
  if (!arguments.seeds.empty()) description += ", seeds " + arguments.seeds;
  return {fmt::format("{:08x}", crc32c(as_bytes(identity))),
          description,
          settings.shard.index,
          settings.shard.count,
          planned,
          0,
          "running"};
}

class Sweep {
 public:
  Sweep(const SweepArguments& arguments, Settings settings, reports::Database results)
      : arguments_{arguments},
        settings_{std::move(settings)},
        results_{std::move(results), arguments.timelines},
        jobs_{settings_.scenarios, settings_.shard},
        shows_progress_{!arguments.json && isatty(STDERR_FILENO) == 1} {
    if (arguments.explore) explorer_.emplace();
  }

  int go() {
    results_.add_variants(settings_.scenarios);
    commit();
    while (error().empty()) {
      while (children_.running() < settings_.jobs && !is_over() && start_next()) {
      }
      if (children_.running() == 0) break;
      for (EndedRun& ended : children_.wait(std::chrono::milliseconds{200})) {
        const reports::RunKey key = key_of({ended.job.subject, ended.job.seed});
        const scenarios::Scenario& scenario = settings_.scenarios[ended.job.subject].scenario;
        results_.take(scenario, key, std::move(ended));
      }
      if (Clock::now() - committed_ > commit_every) commit();
      if (interrupted != 0) break;
      progress();
    }
    if (shows_progress_) fmt::print(stderr, "\r\x1b[K");
    shard_.state = final_state();
    commit();
    return report();
  }

 private:
  [[nodiscard]] const std::string& error() const { return cannot_start_.empty() ? results_.error() : cannot_start_; }
  [[nodiscard]] Seconds elapsed() const { return Clock::now() - begun_; }
  [[nodiscard]] bool is_out_of_time() const { return settings_.budget && elapsed() >= *settings_.budget; }
  // Each variant has a limit of its own, so that one variant's failures leave the others' results complete.
  [[nodiscard]] bool hit_failure_limit(const SweepScenario& one) const {
    const std::uint64_t failed = one.variant ? results_.failed(one.scenario.name) : results_.failed();
    return settings_.failures_max != 0 && failed >= settings_.failures_max;
  }
  [[nodiscard]] bool is_over() const {
    return is_out_of_time() ||
           std::ranges::all_of(settings_.scenarios, [this](const SweepScenario& one) { return hit_failure_limit(one); });
  }
  [[nodiscard]] std::string final_state() const {
    if (results_.stored() == jobs_.total()) return "finished";
    if (interrupted != 0) return "interrupted";
    if (!error().empty() || results_.stored() < results_.ended()) return "error";
    return is_out_of_time() ? "budget" : "failures";
  }

  [[nodiscard]] scenarios::RunId id_of(const SweepJob& job) const {
    const scenarios::Scenario& scenario = settings_.scenarios[job.scenario].scenario;
    return {scenario.name, job.seed, scenario.digest};
  }
  [[nodiscard]] reports::RunKey key_of(const SweepJob& job) const {
    const scenarios::RunId id = id_of(job);
    return {id.to_string(), id.name, id.seed};
  }

  // Every hundredth run with 1 %, whoever runs it.
  [[nodiscard]] bool verifies(const SweepJob& job) const {
    const std::uint64_t drawn =
        sim::combine(job.seed, job.scenario + 1) % static_cast<std::uint64_t>(scenarios::probability_certain);
    return static_cast<std::int64_t>(drawn) < settings_.verify;
  }

  // False when there is no run left, or none can be started.
  bool start_next() {
    while (const auto job = jobs_.next()) {
      const bool wanted = !hit_failure_limit(settings_.scenarios[job->scenario]);
      if (wanted && !results_.take_known(key_of(*job))) return error().empty() && start(*job);
      if (is_over() || interrupted != 0) return false;
    }
    return false;
  }

  bool start(const SweepJob& job) {
    if (verifies(job)) ++verified_;
    const bool begun = children_.start({job.scenario, job.seed});
    if (!begun) cannot_start_ = "cannot start a process; lower --jobs";
    return begun;
  }

  // In the process of a run.
  [[nodiscard]] int run_job(const SweepJob& job) {
    RunArguments run;
    run.loaded = &settings_.scenarios[job.scenario].scenario;
    run.seed = job.seed;
    run.verify = verifies(job);
    run.json = true;
    if (explorer_) run.on_reached = explore(job);
    return run_command(run);
  }

  [[nodiscard]] scenarios::OnReached explore(const SweepJob& job) {
    explorer_->begin_run();
    return [this, id = id_of(job)](std::uint64_t step, const std::vector<const ReachedPoint*>& points) mutable {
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
    results_.record_progress(shard_);
    results_.commit();
    committed_ = Clock::now();
  }

  [[nodiscard]] std::uint64_t left() const { return jobs_.total() - results_.ended(); }
  [[nodiscard]] double runs_a_second() const {
    return static_cast<double>(results_.ended() - results_.known()) / std::max(elapsed().count(), 0.001);
  }

  void progress() {
    if (!shows_progress_) return;
    double more = static_cast<double>(left()) / std::max(runs_a_second(), 0.001);
    if (settings_.budget) more = std::min(more, (*settings_.budget - elapsed()).count());
    fmt::print(stderr, "\r\x1b[K{} of {} runs, {} failed, {:.1f} runs/s, {:.0f} x real time, {:.0f} s left", results_.ended(),
               jobs_.total(), results_.failed(), runs_a_second(), results_.virtual_s() / std::max(elapsed().count(), 0.001),
               std::max(more, 0.0));
    std::fflush(stderr);
  }

  // What was found is told whatever else went wrong.
  int report() {
    std::ranges::sort(results_.runs(), {},
                      [](const reports::RunRow& one) { return std::tie(one.key.scenario, one.key.seed, one.key.id); });
    const reports::SweepOutcome outcome{.runs = results_.runs(),
                                        .scenarios = settings_.scenarios.size(),
                                        .branches = results_.runs().size() - results_.ended(),
                                        .known = results_.known(),
                                        .verified = verified_,
                                        .left = left(),
                                        .reached = reports::reached_of(results_.database()),
                                        .reach_wanted = settings_.reach,
                                        .faults = ledger_of(results_.database(), settings_.scenarios),
                                        .wall = elapsed(),
                                        .runs_a_second = runs_a_second(),
                                        .interrupted = interrupted != 0};
    FindingsCollector collector{results_, settings_.scenarios, arguments_};
    const reports::SweepFindings& findings = collector.findings();
    const reports::SweepTextOptions options{.varied = !arguments_.vary.empty(),
                                            .fault_statistics = arguments_.faults,
                                            .github_annotations = std::getenv("GITHUB_ACTIONS") != nullptr};
    fmt::print("{}", arguments_.json ? reports::sweep_json(outcome, findings, collector.reader())
                                     : reports::sweep_text(outcome, findings, collector.reader(), options));
    const bool written =
        arguments_.junit.empty() || write_whole(arguments_.junit, reports::sweep_junit(outcome, findings, collector.reader()));
    const std::string& problem = error().empty() ? collector.error() : error();
    if (!written) complain(printable(arguments_.junit) + " cannot be written", false, exit_usage);
    if (!problem.empty()) complain(printable(problem), false, exit_usage);
    if (!written || !problem.empty()) return exit_usage;
    if (interrupted != 0) return 128 + interrupted;
    if (results_.harness_failed()) return exit_harness;
    return outcome.good() ? exit_held : exit_failed;
  }

  const SweepArguments& arguments_;
  Settings settings_;
  SweepResults results_;
  SweepJobs jobs_;
  reports::ShardProgress shard_ = initial_progress(settings_, arguments_, jobs_.total());
  std::optional<Explorer> explorer_;
  // A run that branches is its process's only one.
  ChildRuns children_{run_limit, arguments_.explore ? 1 : small_runs,
                      [this](const ChildJob& run) { return run_job({run.subject, run.seed}); }};
  std::uint64_t verified_ = 0;
  bool shows_progress_;
  std::string cannot_start_;
  Clock::time_point begun_ = Clock::now();
  Clock::time_point committed_ = begun_;
};

}  // namespace

int sweep_command(const SweepArguments& arguments) {
  const auto reject = [&](const std::string& why) { return complain(printable(why), arguments.json, exit_usage); };
  auto settings = settings_of(arguments);
  if (!settings) return reject(settings.error());
  for (const SweepScenario& one : settings->scenarios) {
    if (would_overwrite(arguments.junit, one.scenario.file)) return reject("--junit names one of the scenarios");
    for (const std::string& output : {arguments.junit, arguments.results}) {
      if (would_overwrite(output, one.scenario.properties_file))
        return reject(output + " is a scenario's properties file; name another file");
    }
  }
  if (would_overwrite(arguments.junit, arguments.results)) return reject("--results and --junit name the same file");
  if (!arguments.junit.empty() && !can_be_written(arguments.junit)) return reject(arguments.junit + " cannot be written");
  // Opened last, because opening creates or upgrades the file.
  auto results = reports::Database::open(arguments.results, program_digest(), arguments.label);
  if (!results) return reject(results.error());
  std::signal(SIGINT, [](int signal) { interrupted = signal; });
  std::signal(SIGTERM, [](int signal) { interrupted = signal; });
  keep_freed_memory();
  return Sweep{arguments, std::move(*settings), std::move(*results)}.go();
}

}  // namespace squall::tools
