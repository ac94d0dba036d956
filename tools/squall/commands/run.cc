#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <expected>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "core/runtime/events.h"
#include "reports/run/diagnosis.h"
#include "reports/run/differences_report.h"
#include "reports/run/programs_report.h"
#include "reports/run/run_difference.h"
#include "reports/run/seeds_impact.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/programs/host.h"
#include "sim/runner/hosted_result.h"
#include "sim/runner/scale/estimate.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/targets/process/target_choice.h"
#include "sim/targets/scrape/simulated_endpoints.h"
#include "sim/targets/sim/run_scenario.h"
#include "sim/world/simulation.h"
#include "tools/squall/commands/commands.h"
#include "tools/squall/commands/look_inside.h"
#include "tools/squall/commands/program_runs.h"
#include "tools/squall/commands/progress.h"
#include "tools/squall/commands/replay_source.h"
#include "tools/squall/commands/run_output.h"
#include "tools/squall/commands/serve.h"
#include "tools/squall/commands/server_log_option.h"
#include "tools/squall/commands/set_option.h"
#include "tools/squall/commands/trials.h"
#include "tools/squall/host/assert_report.h"
#include "tools/squall/host/crash_report.h"
#include "tools/squall/host/library.h"
#include "tools/squall/host/memory_limit.h"
#include "tools/squall/host/output_paths.h"

namespace squall::tools {
namespace {

std::uint64_t digest(const sim::TraceRecord& record) {
  std::uint64_t value = sim::combine(record.digest, static_cast<std::uint64_t>(record.at));
  value = sim::combine(value, record.a);
  value = sim::combine(value, record.b);
  return sim::combine(value, (static_cast<std::uint64_t>(record.node) << 8) | static_cast<std::uint64_t>(record.crossing));
}

std::string show(sim::Simulation& simulation, const sim::TraceRecord& record) {
  const std::string node = record.node < simulation.node_count() ? simulation.node(record.node).name() : "?";
  return sim::to_text(record, node);
}

// Running twice and comparing: the second run must cross the seam exactly as the first did.
// Keeps a digest of each trace record of the first run; compares those of the second, and keeps the first that differs.
class TraceComparison {
 public:
  void record_first(sim::Simulation& simulation) {
    simulation.trace().set_sink([this](const sim::TraceRecord& record) { first_.push_back(digest(record)); });
  }

  void compare_second(sim::Simulation& simulation) {
    simulation.trace().set_sink([this, &simulation](const sim::TraceRecord& record) {
      const std::uint64_t at = seen_++;
      if (!different_.empty()) return;
      if (at < first_.size() && first_[at] == digest(record)) return;
      different_ = fmt::format("event {} differs: the second run had {}", at, show(simulation, record));
    });
  }

  // After the second run. Empty if they were the same.
  [[nodiscard]] std::string difference() const {
    if (different_.empty() && seen_ < first_.size()) {
      return fmt::format("the second run ended after {} events, the first had {}", seen_, first_.size());
    }
    return different_;
  }

 private:
  std::vector<std::uint64_t> first_;
  std::uint64_t seen_ = 0;
  std::string different_;
};

// `squall replay ID --back …`: where a failing run is to stop so that it shows what came before.
struct EarlierStop {
  Duration until{};                         // at the latest
  std::optional<runtime::EventName> event;  // or sooner, at such an event,
  std::uint64_t count = 1;                  // at the how-manieth
};

constexpr std::chrono::minutes time_to_fail{10};
constexpr std::chrono::minutes hosted_time_to_fail{120};

// How many such events there are in the run before `until`.
std::uint64_t count_events(const scenarios::Scenario& scenario, scenarios::RunOptions options, runtime::EventName event,
                           Duration until) {
  std::uint64_t count = 0;
  options.until = until - Duration{1};  // what fails may be an assert
  options.on_event = [&](const sim::ProductEvent& one) { count += one.name == event ? 1 : 0; };
  (void)scenarios::run_scenario_on({}, scenario, options);
  return count;
}

// `back` is a time, such as "2s", or an event: the last one before the run that `start` describes (its seed and branches)
// fails. Runs it once or twice to find out. The error is one line.
std::expected<EarlierStop, std::string> step_back(const scenarios::Scenario& scenario, const scenarios::RunOptions& start,
                                                  const std::string& back) {
  const auto event = runtime::event_named(back);
  const auto time = scenarios::parse_quantity(back, scenarios::Unit::duration);
  if (!event && (!time || *time < 0)) {
    return std::unexpected(fmt::format("\"{}\" is neither a time such as 2s nor an event; see `squall list events`", back));
  }
  // In a process of its own: a failed assert ends it.
  ProcessTrials trials{scenario.cluster.programs.empty() ? time_to_fail : hosted_time_to_fail};
  const auto failure = trials.fail(scenario, start.seed, start.branches);
  if (!failure) {
    return std::unexpected(trials.death().empty()
                               ? "the run fails no check, so there is no failure to stop before"
                               : fmt::format("the run {}; stop it before that with --until", trials.death()));
  }
  if (event) {
    const std::uint64_t count = count_events(scenario, start, *event, failure->at);
    if (count == 0) return std::unexpected(fmt::format("no {} event occurs before the run fails", back));
    return EarlierStop{failure->at, event, count};
  }
  if (Duration{*time} >= failure->at) {
    return std::unexpected(fmt::format("the run fails at {}; give a shorter time", scenarios::show_time(Instant{failure->at})));
  }
  return EarlierStop{failure->at - Duration{*time}, std::nullopt, 1};
}

using scenarios::RunOptions;
using scenarios::RunResult;
using scenarios::Scenario;
using scenarios::SeedRange;
using scenarios::Verdict;

std::expected<SeedRange, std::string> seeds_of(const RunArguments& arguments, const Scenario& scenario) {
  if (arguments.seed) return SeedRange{*arguments.seed, *arguments.seed};
  if (arguments.seeds.empty()) return SeedRange{scenario.run.first_seed, scenario.run.first_seed};
  const auto range = scenarios::parse_seed_range(arguments.seeds);
  if (!range) return std::unexpected(fmt::format("--seeds: \"{}\" is not a range such as 1..200", arguments.seeds));
  return *range;
}

const Recording* recording_of(const RunArguments& arguments) {
  const ReplaySource* source = arguments.replayed;
  return source != nullptr && source->bundle && source->bundle->recording ? &*source->bundle->recording : nullptr;
}

bool have_same_output(const RunResult& one, const RunResult& other) {
  return !one.applications || !other.applications || one.applications->output_hash == other.applications->output_hash;
}

class Session {
 public:
  Session(const RunArguments& arguments, const Scenario& scenario, const scenarios::TargetChoice& target)
      : arguments_{arguments}, scenario_{scenario}, target_{target}, progress_{arguments.json} {}

  int run_all(SeedRange seeds) {
    const bool many = seeds.first != seeds.last;
    const auto begun = std::chrono::steady_clock::now();
    std::optional<DeferredInterrupt> interrupt;
    if (is_top_level_simulation() && recording_of(arguments_) == nullptr) interrupt.emplace();
    for (std::uint64_t seed = seeds.first;; ++seed) {
      const int code = run_seed(seed, many);
      if (DeferredInterrupt::is_pending()) return code;
      if (code != exit_held || seed == seeds.last) {
        if (many && code == exit_held) summary(seeds, begun);
        return code;
      }
    }
  }

  void record_metrics(Duration interval) { recording_.emplace(interval); }
  void stop_at(Duration until) { until_ = until; }
  void break_on(runtime::EventName event, std::uint64_t count = 1) {
    break_on_ = event;
    break_count_ = count;
  }

 private:
  // A sweep or a shrink checks its runs itself, and shows its own progress.
  [[nodiscard]] bool is_top_level_simulation() const { return !target_.is_real() && arguments_.is_top_level(); }

  [[nodiscard]] bool has_server_logs() const { return target_.is_real() || !scenario_.cluster.programs.empty(); }

  [[nodiscard]] RunOptions options_for(std::uint64_t seed) {
    RunOptions options;
    options.seed = seed;
    options.keep_events = !arguments_.trace.empty();
    options.until = until_;
    options.break_on = break_on_;
    options.break_count = break_count_;
    options.branches = arguments_.branches;
    options.on_state = arguments_.on_state;
    options.measures_waits = arguments_.is_top_level();
    options.record_inputs = arguments_.replayed != nullptr || !arguments_.bundle.empty() || !arguments_.page.empty();
    if (const ReplaySource* source = arguments_.replayed; source != nullptr && source->bundle && source->bundle->programs)
      options.preemptions = source->bundle->programs->preemptions;
    return options;
  }

  // How long a run has taken itself, without the branches that went on from it meanwhile.
  class Stopwatch {
   public:
    [[nodiscard]] double seconds() const { return std::chrono::duration<double>{Clock::now() - begun_}.count(); }
    std::optional<std::uint64_t> around(const std::function<std::optional<std::uint64_t>()>& branching) {
      const Clock::time_point left = Clock::now();
      const auto branch = branching();
      begun_ = branch ? Clock::now() : begun_ + (Clock::now() - left);
      return branch;
    }

   private:
    using Clock = std::chrono::steady_clock;
    Clock::time_point begun_ = Clock::now();
  };

  // `scraper` must outlive the run.
  void scrape_simulation(RunOptions& options, std::unique_ptr<scenarios::Scraper>& scraper) {
    options.ready = [this, &scraper, seed = options.seed, watch = options.ready](sim::Simulation& simulation) {
      scraper = scenarios::make_simulation_scraper(*recording_, simulation, scenarios::make_plan(scenario_, seed));
      if (watch) watch(simulation);
    };
    options.progress = [&scraper, show = options.progress](const scenarios::Progress& progress) {
      scraper->advance(progress);
      show(progress);
    };
  }

  // One run, watched by `watch`. Only the first run of a seed may branch off, and is scraped.
  std::expected<TimedRun, std::string> run_once(RunOptions options, bool is_first,
                                                const std::function<void(sim::Simulation&)>& watch) {
    Stopwatch stopwatch;
    std::optional<ServedReplay> served;
    if (const Recording* recording = recording_of(arguments_)) served.emplace(*recording);
    std::shared_ptr<const scenarios::RunRecorder> recorder;
    const auto timed = [this, &served, &recorder](RunResult result, double wall) {
      const auto output = served ? std::make_shared<const ServedOutput>(served->conclude(result)) : nullptr;
      const scenarios::PcapFile* const packets = first_recorder_ ? first_recorder_->packets() : nullptr;
      return TimedRun{std::move(result), wall, output, recording_ ? &recording_->samples : nullptr, {}, recorder, packets};
    };
    options.progress = [this, &options](const scenarios::Progress& progress) {
      progress_.show(options.seed, progress);
      if (DeferredInterrupt::is_pending()) options.until = progress.at.time_since_epoch();
    };
    options.ready = watch;
    scenarios::TargetChoice target = target_;
    std::unique_ptr<scenarios::Scraper> scraper;
    if (recording_ && target.is_real()) target.recording = &*recording_;
    if (recording_ && !target.is_real() && is_first) scrape_simulation(options, scraper);
    options.on_assert = [&](std::function<RunResult(const std::string&)> end) {
      watch_asserts([this, &stopwatch, &timed, end = std::move(end)](const std::string& what) {
        ProgressLine::clear();
        std::_Exit(report(timed(end(what), stopwatch.seconds()), false));
      });
    };
    if (is_first) options.on_fault = arguments_.on_fault;
    if (is_first && arguments_.on_reached) {
      options.on_reached = [&](std::uint64_t step, const std::vector<const ReachedPoint*>& points) {
        return stopwatch.around([&] { return arguments_.on_reached(step, points); });
      };
    }
    if (arguments_.verbose && !arguments_.json && (is_first || !runs_programs(scenario_))) {
      options.on_event = print_server_event;
      options.on_output = print_output_line;
    }
    recorder = start_recording(arguments_, scenario_, options, is_first);
    if (is_first) first_recorder_ = recorder;
    inspect_at_interrupt(arguments_, options, inspection_problem_);
    auto result = served ? served->run(scenario_, options) : scenarios::run_scenario_on(target, scenario_, options);
    const double wall = stopwatch.seconds();
    watch_asserts(nullptr);
    ProgressLine::clear();
    if (!result && has_server_logs()) return std::unexpected(scenarios::target_error_text(result.error()));
    if (!result) return std::unexpected(result.error().to_string());
    return timed(std::move(*result), wall);
  }

  // Null if the second run did not finish.
  Json rerun(const RunOptions& options, const RunResult& first) {
    using scenarios::Rerun;
    const auto second = run_once(options, false, nullptr);
    if (!second || DeferredInterrupt::is_pending()) return {};
    const RunResult& again = second->result;
    const bool fails_alike = !again.findings.empty() && again.findings.front().check == first.findings.front().check &&
                             again.findings.front().code == first.findings.front().code;
    const bool is_identical = again.trace == first.trace && have_same_output(first, again);
    return rerun_json(!fails_alike   ? Rerun::not_repeated
                      : is_identical ? Rerun::identical
                                     : Rerun::same_failure,
                      first.applications->mode == supervisor::TimeMode::virtual_time,
                      is_identical ? "" : difference_of(first, again));
  }

  // Empty without applications.
  [[nodiscard]] std::string difference_of(const RunResult& first, const RunResult& second) const {
    if (!first.applications) return "";
    const auto programs_of = [this](const RunResult& run) {
      return Json{Json::parse(json_report(scenario_, run, {.with_logs = true})).value_or(Json{})["applications"]};
    };
    return scenarios::first_difference_text(programs_of(first), programs_of(second));
  }

  int print_estimate(std::uint64_t seed) {
    if (!is_top_level_simulation() || scenario_.component || runs_programs(scenario_))
      return report_error("--estimate covers only simulated brokers and workloads; remove it to run the scenario");
    if (const auto error = scenarios::find_unestimable(scenarios::freeze(scenario_, seed)))
      return report_error(error->to_string());
    fmt::print("{}\n", estimate_report(scenario_, seed, arguments_.json));
    return 0;
  }

  int run_seed(std::uint64_t seed, bool many) {
    if (arguments_.estimate) return print_estimate(seed);
    if (is_top_level_simulation()) {
      Scenario part = scenario_;
      part.run.duration = std::min(part.run.duration, until_.value_or(Duration::max()));
      if (const auto fits = check_run_fits(part.run.scale == 1 ? part : scenario_, seed); !fits)
        return report_error(fits.error());
      if (!until_ && scenario_.cluster.programs.empty()) progress_.announce(scenario_, seed);
    }
    TraceComparison comparison;
    std::function<void(sim::Simulation&)> record;
    if (arguments_.verify) record = [&](sim::Simulation& simulation) { comparison.record_first(simulation); };
    RunOptions options = options_for(seed);
    auto first = run_once(options, true, record);
    if (!first) return report_error(first.error());
    if (DeferredInterrupt::is_pending()) return report(*first, false);
    const scenarios::ApplicationsResult* const programs = first->result.applications.get();
    if (programs != nullptr && arguments_.verify && programs->mode == supervisor::TimeMode::real_time) {
      return report_error("--verify needs virtual time, and the applications ran in " + scenarios::time_mode_text(*programs));
    }
    if (programs != nullptr) options.preemptions = programs->preemptions;
    if (programs != nullptr && first->result.verdict == Verdict::failed && arguments_.replayed == nullptr) {
      first->rerun = rerun(options, first->result);
    }
    if (arguments_.verify) {
      options.branches = scenarios::RunId::parse(first->result.id)->branches;
      const auto second = run_once(options, false, [&](sim::Simulation& simulation) { comparison.compare_second(simulation); });
      if (!second) return complain(second.error(), arguments_.json, exit_harness, first->result.id);
      if (DeferredInterrupt::is_pending()) return report(*second, false);
      const bool has_same_trace = first->result.trace == second->result.trace && comparison.difference().empty();
      const bool is_same = has_same_trace && have_same_output(first->result, second->result);
      const std::string difference = is_same ? "" : difference_of(first->result, second->result);
      if (runs_programs(scenario_) && supervisor::has_random_addresses() && !is_same) {
        return report_error(fmt::format("--verify: {} did not repeat: {}{}{}", first->result.id,
                                        supervisor::random_addresses_effect, difference.empty() ? "" : "; ", difference));
      }
      if (!has_same_trace) {
        return complain(
            fmt::format("not deterministic: {} has trace {} and then {}; {}{}{}", first->result.id, first->result.trace,
                        second->result.trace, comparison.difference(), difference.empty() ? "" : "; ", difference),
            arguments_.json, exit_harness, first->result.id);
      }
      if (!have_same_output(first->result, second->result)) {
        return complain(
            fmt::format("not deterministic: the programs of {} printed different output; {}", first->result.id, difference),
            arguments_.json, exit_harness, first->result.id);
      }
    }
    if (arguments_.on_end) arguments_.on_end(first->result);
    if (programs != nullptr) mode_ = scenarios::time_mode_text(*programs);
    count_server_events(first->result);
    impact_.add(seed, first->result);
    for (const scenarios::KnownDifference& one : first->result.differences) ++differences_[std::string{one.name}];
    return report(*first, many);
  }

  void count_server_events(const scenarios::RunResult& result) {
    if (!result.hosted) return;
    for (const auto code : {scenarios::EntryCode::fatal_error, scenarios::EntryCode::start_failed})
      server_exits_ += std::ranges::count(result.timeline, code, &scenarios::TimelineEntry::code);
    for (const scenarios::UnfiredFault& fault : result.hosted->unfired_faults) ++unfired_faults_[fault.name];
  }

  // The error of a real target may end with the lines of a server's log.
  [[nodiscard]] int report_error(const std::string& what) const {
    if (arguments_.json || !has_server_logs()) return complain(what, arguments_.json, exit_usage);
    std::istringstream lines{what};
    for (std::string line; std::getline(lines, line);) (void)complain(line, false, exit_usage);
    return exit_usage;
  }

  int report(const TimedRun& run, bool many) {
    const int code = output_run(arguments_, scenario_, run, many);
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) return exit_usage;  // the caller tells
    if (!inspection_problem_.empty()) return complain(inspection_problem_, false, code == exit_held ? exit_usage : code);
    const bool missed = run.result.verdict != Verdict::interrupted && break_on_ && !run.result.broke_on_event;
    if (!missed) return code;
    return complain(fmt::format("--break-on: no {} event occurred in {}", arguments_.break_on, run.result.id), false,
                    code == exit_held ? exit_usage : code);
  }

  void summary(SeedRange seeds, std::chrono::steady_clock::time_point begun) const {
    const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - begun;
    if (arguments_.json) return;
    fmt::print("{}", scenarios::differences_text(differences_));
    fmt::print("{}: passed with every seed from {} to {} in {:.1f} s; {}\n", printable(scenario_.name), seeds.first, seeds.last,
               wall.count(), scenario_.component ? "the server agrees with the model" : impact_.summary());
    if (!scenario_.cluster.programs.empty()) {
      fmt::print(
          "on {}: checks that need the servers' internal state did not run; server exits not caused by the harness: {}\n",
          printable(scenarios::identify_programs(scenario_).label), server_exits_);
    }
    for (const auto& [name, runs] : unfired_faults_)
      fmt::print("never fired in {}: {}\n", counted(runs, "run"), printable(name));
    if (!mode_.empty()) fmt::print("applications ran in {}\n", printable(mode_));
    for (const std::string& path : {arguments_.bundle, arguments_.page}) {
      if (!path.empty()) fmt::print("{} was not written, because no seed failed; choose one with --seed\n", printable(path));
    }
  }

  const RunArguments& arguments_;
  const Scenario& scenario_;
  const scenarios::TargetChoice& target_;
  ProgressLine progress_;
  std::optional<Duration> until_;
  std::optional<runtime::EventName> break_on_;
  std::uint64_t break_count_ = 1;
  SeedsImpact impact_;
  scenarios::DifferenceCounts differences_;
  std::int64_t server_exits_ = 0;
  std::map<std::string, std::uint64_t> unfired_faults_;  // runs, by name
  std::string mode_;                                     // of applications
  std::optional<scenarios::MetricsRecording> recording_;
  std::shared_ptr<const scenarios::RunRecorder> first_recorder_;
  std::string inspection_problem_;
};

std::string nearest_event(const std::string& name) {
  std::vector<std::string_view> names;
  for (const runtime::EventName event : runtime::all_events()) names.push_back(runtime::to_string(event));
  return scenarios::suggestion(name, names);
}

// Also applies the target to the scenario.
std::expected<scenarios::TargetChoice, std::string> target_of(const RunArguments& arguments, Scenario& scenario) {
  auto target = scenarios::parse_target(arguments.target, arguments.keep);
  if (!target) return target;
  scenario = target->applied_to(std::move(scenario));
  if (auto fits = scenarios::check_target_options(*target, arguments.target, scenario); !fits)
    return std::unexpected(fits.error());
  if (!scenario.cluster.programs.empty() && !arguments.metrics.empty()) {
    return std::unexpected(
        "--metrics cannot scrape server programs in virtual time; use the simulated broker or --target squall");
  }
  if (!scenario.cluster.programs.empty() && (!arguments.break_on.empty() || runtime::event_named(arguments.back))) {
    return std::unexpected("server programs report no events to stop at; give a time to --until or --back");
  }
  const auto server_log = server_log_of(arguments, scenario);
  if (!server_log) return std::unexpected(server_log.error());
  target->server_log = *server_log;
  if (!target->is_real()) return target;
  if (arguments.verify || !arguments.bundle.empty()) {
    return std::unexpected(fmt::format("{} needs the simulator, because a run on real processes cannot be replayed",
                                       arguments.verify ? "--verify" : "--bundle"));
  }
  if (!arguments.break_on.empty()) return std::unexpected("--break-on needs the simulator, which observes server events");
  if (!arguments.metrics.empty() && target->is_apache_kafka()) {
    return std::unexpected("--metrics needs the simulator or --target squall, because Apache Kafka has no Prometheus endpoint");
  }
  return target;
}

// Empty if there is none.
std::string_view first_cluster_option(const RunArguments& arguments) {
  for (const auto& [name, value] : {std::pair{"--trace", &arguments.trace},
                                    {"--page", &arguments.page},
                                    {"--metrics", &arguments.metrics},
                                    {"--pcap", &arguments.pcap},
                                    {"--until", &arguments.until},
                                    {"--back", &arguments.back},
                                    {"--break-on", &arguments.break_on}}) {
    if (!value->empty()) return name;
  }
  return {};
}

// By default, a long run has about 200 scrapes.
std::expected<Duration, std::string> metrics_interval_of(const RunArguments& arguments, const Scenario& scenario) {
  if (arguments.metrics_interval.empty()) {
    return std::max(std::chrono::seconds{1}, std::chrono::duration_cast<std::chrono::seconds>(scenario.run.duration / 200));
  }
  const auto interval = scenarios::parse_quantity(arguments.metrics_interval, scenarios::Unit::duration);
  if (!interval) return std::unexpected(interval.error());
  if (Duration{*interval} < scenarios::MetricsRecording::interval_min || Duration{*interval} > std::chrono::days{365}) {
    return std::unexpected("must be from 100ms to 365d");
  }
  return Duration{*interval};
}

}  // namespace

int run_command(RunArguments arguments) {
  report_crashes();
  auto scenario = arguments.loaded != nullptr ? *arguments.loaded : load_scenario_for(arguments.target, arguments.scenario);
  if (!scenario) return complain(scenario.error(), arguments.json, exit_usage);
  arguments.unchanged = {scenario->name, 0, scenario->digest};
  if (const auto changed = apply_set_options(*scenario, arguments.settings); !changed)
    return complain(changed.error(), arguments.json, exit_usage);
  if (const std::string_view option = first_cluster_option(arguments); scenario->component && !option.empty())
    return complain(fmt::format("{} needs a cluster; for a [component], --verbose shows each operation", option),
                    arguments.json, exit_usage);
  if (const auto date = apply_date_option(*scenario, arguments.date); !date)
    return complain(date.error(), arguments.json, exit_usage);
  if (const auto time = apply_time_option(*scenario, arguments.time); !time)
    return complain(time.error(), arguments.json, exit_usage);
  const auto seeds = seeds_of(arguments, *scenario);
  if (!seeds) return complain(seeds.error(), arguments.json, exit_usage);
  const NamedPath input =
      arguments.replayed != nullptr ? arguments.replayed->input() : NamedPath{"the scenario", scenario->file};
  const auto writable = check_output_paths(input_paths(input, *scenario), {{"--trace", arguments.trace},
                                                                           {"--bundle", arguments.bundle},
                                                                           {"--page", arguments.page},
                                                                           {"--pcap", arguments.pcap},
                                                                           {"--metrics", arguments.metrics}});
  if (!writable) return complain(writable.error(), arguments.json, exit_usage);
  const auto target = target_of(arguments, *scenario);
  if (!target) return complain(target.error(), arguments.json, exit_usage);
  if (const auto possible = check_inspection_options(arguments, *scenario, *target); !possible)
    return complain(possible.error(), arguments.json, exit_usage);
  Session session{arguments, *scenario, *target};
  if (!arguments.metrics.empty()) {
    const auto interval = metrics_interval_of(arguments, *scenario);
    if (!interval) return complain("--metrics-interval: " + interval.error(), arguments.json, exit_usage);
    session.record_metrics(*interval);
  }
  if (!arguments.back.empty()) {
    if (recording_of(arguments) != nullptr) {
      return complain("--back is not available for a bundle of `squall serve`; use --until", arguments.json, exit_usage);
    }
    RunOptions start;
    start.seed = seeds->first;
    start.branches = arguments.branches;
    const auto stop = step_back(*scenario, start, arguments.back);
    if (!stop) return complain("--back: " + stop.error(), arguments.json, exit_usage);
    session.stop_at(stop->until);
    if (stop->event) session.break_on(*stop->event, stop->count);
  }
  if (!arguments.until.empty()) {
    const auto until = scenarios::parse_quantity(arguments.until, scenarios::Unit::duration);
    if (!until) return complain("--until: " + until.error(), arguments.json, exit_usage);
    if (*until < 0) return complain("--until: must be at least 0s", arguments.json, exit_usage);
    session.stop_at(Duration{*until});
  }
  if (!arguments.break_on.empty()) {
    const auto event = runtime::event_named(arguments.break_on);
    if (!event) {
      return complain(
          fmt::format("--break-on: \"{}\" is not a server event{}", arguments.break_on, nearest_event(arguments.break_on)),
          arguments.json, exit_usage);
    }
    session.break_on(*event);
  }
  return session.run_all(*seeds);
}

int replay_command(const std::string& id_or_file, RunArguments arguments) {
  auto source = load_replay_source(id_or_file);
  if (!source) return complain(source.error(), arguments.json, exit_usage);
  const auto prepared = prepare_programs(*source, arguments.time, arguments.directory, arguments.target);
  if (!prepared) return complain(prepared.error(), arguments.json, exit_usage);
  if (const auto date = apply_date_option(source->scenario, arguments.date); !date)
    return complain(date.error(), arguments.json, exit_usage);
  warn_of_different_build(*source);
  if (const auto recorded = record_default_logging(arguments, *source); !recorded)
    return complain(recorded.error(), arguments.json, exit_usage);
  arguments.replayed = &*source;
  arguments.loaded = &source->scenario;
  arguments.seed = source->id.seed;
  if (arguments.settings.empty()) arguments.branches = source->id.branches;
  if (!arguments.settings.empty() && recording_of(arguments) != nullptr)
    return complain("--set is not available for a bundle of `squall serve`: its recorded requests fit only that run",
                    arguments.json, exit_usage);
  return run_command(std::move(arguments));
}

}  // namespace squall::tools
