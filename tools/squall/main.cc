// `squall`: a Kafka-compatible cluster on virtual time, from one seed.
#include <fmt/format.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <exception>
#include <string_view>

#include "core/base/version.h"
#include "core/runtime/linux/installation.h"
#include "sim/scenario/language/error.h"
#include "tools/squall/calibrate/calibrate.h"
#include "tools/squall/commands/commands.h"
#include "tools/squall/commands/serve.h"
#include "tools/squall/compare/compare.h"
#include "tools/squall/compare/grid.h"
#include "tools/squall/ctl_options.h"
#include "tools/squall/doctor_options.h"
#include "tools/squall/fuzz/fuzz.h"
#include "tools/squall/host/out_of_memory.h"
#include "tools/squall/import_options.h"
#include "tools/squall/run_options.h"
#include "tools/squall/sweep/sweep.h"
#include "tools/squall/target_options.h"
#include "tools/squall/test_options.h"

namespace {

using squall::tools::RunArguments;

// What is wrong with a seed, or nothing. The conversion alone would wrap "-1" around and cut what is too large.
std::string check_seed(const std::string& text) {
  if (squall::scenarios::whole_number(text)) return {};
  return fmt::format("\"{}\" is not a seed, which is an integer from 0 to {}", text, UINT64_MAX);
}

std::string check_shrink_seconds(const std::string& text) {
  if (CLI::Range(1.0, 1e6)(text).empty()) return {};
  return fmt::format("\"{}\" is not a number of seconds from 1 to 1000000, such as 60", text);
}

// Rejects an unset shell variable, and a missing name that would consume the next option.
CLI::Validator output_file() {
  return {
      [](const std::string& path) -> std::string { return path.empty() || path.starts_with("--") ? "needs a file name" : ""; },
      "FILE"};
}

// The flag as it was typed: what cannot be parsed has set no variable.
bool asks_for_json(int argc, char** argv) {
  return std::any_of(argv + 1, argv + argc, [](const char* one) { return std::string_view{one} == "--json"; });
}

void add_directory_option(CLI::App& command, std::string& directory) {
  command.add_option("--directory", directory, "the directory of the programs' files, if they have moved")
      ->check(CLI::Validator{output_file()}.description("DIRECTORY"));
}

// `seeds` is the option that asks for many runs, if the command has one: some options are about one run.
void add_run_options(CLI::App& command, RunArguments& arguments, CLI::Option* seeds) {
  CLI::Option* metrics = command
                             .add_option("--metrics", arguments.metrics,
                                         "write the servers' metrics as OpenMetrics, as Prometheus would scrape them")
                             ->check(output_file());
  command
      .add_option("--metrics-interval", arguments.metrics_interval,
                  "time between scrapes, such as 15s (default: 1s, or 1/200 of a long run)")
      ->needs(metrics);
  const std::array about_one_run{
      metrics, squall::tools::add_pcap_options(command, arguments, output_file()),
      command.add_option("--trace", arguments.trace, "write a trace file for Perfetto or chrome://tracing"),
      command.add_option("--until", arguments.until, "stop at this virtual time, such as 12.5s"),
      command.add_option("--break-on", arguments.break_on,
                         "stop at the first server event of this name; see `squall list events`")};
  for (CLI::Option* one : about_one_run) {
    if (seeds != nullptr) one->excludes(seeds);
  }
  const std::string which = seeds != nullptr ? " (with --seeds: for the seed that fails)" : "";
  command.add_option("--bundle", arguments.bundle, "write a file that replays this run" + which)->check(output_file());
  command.add_option("--page", arguments.page, "write an HTML report of this run" + which)->check(output_file());
  squall::tools::add_time_option(command, arguments.time, arguments.date);
  if (seeds == nullptr) add_directory_option(command, arguments.directory);
  squall::tools::add_server_log_option(command, arguments.server_log);
  command.add_flag("--verify", arguments.verify, "run twice and compare every event");
  command.add_flag("--json", arguments.json, "print JSON on standard output");
  command.add_flag("--verbose,-v", arguments.verbose,
                   "print every server event, line of program output, check, impact row and fault target");
  squall::tools::add_length_options(command, arguments);
  squall::tools::add_set_option(command, arguments.settings);
  squall::tools::add_inspection_options(command, arguments);
}

void add_target_options(CLI::App& command, std::string& target, std::string& keep) {
  squall::tools::add_any_target_option(command, target);
  squall::tools::add_keep_option(command, keep, output_file());
}

CLI::App* add_run_command(CLI::App& app, RunArguments& run) {
  CLI::App* command = app.add_subcommand("run", "run a scenario: its verdict, harm and likely cause");
  command->add_option("scenario", run.scenario, "a file, or the name of a shipped scenario")->required();
  auto* seed = command->add_option("--seed", run.seed, "the seed (default: the scenario's first)")->check(check_seed);
  auto* seeds = command->add_option("--seeds", run.seeds, "a range A..B; stops at the first seed that fails")->excludes(seed);
  add_target_options(*command, run.target, run.keep);
  add_run_options(*command, run, seeds);
  command->add_flag("--estimate", run.estimate, "print the expected time and memory, and do not run")
      ->excludes(seeds, "--until");
  return command;
}

CLI::App* add_replay_command(CLI::App& app, std::string& id, RunArguments& replay) {
  CLI::App* command = app.add_subcommand("replay", "repeat a run from its id or its bundle");
  command->add_option("id", id, "a bundle file, or a run id such as broker/gc_pause@17#1a2b3c4d")->required();
  CLI::Option* back = command->add_option(
      "--back", replay.back, "stop before the failure: by a time (2s), or at the last event of a name (isr-shrunk)");
  squall::tools::add_replay_target_option(*command, replay.target);
  squall::tools::add_keep_option(*command, replay.keep, output_file());
  add_run_options(*command, replay, nullptr);
  for (const char* other : {"--until", "--break-on"}) back->excludes(command->get_option(other));
  return command;
}

// Moves the words after `--` into `command`, and returns how many arguments are left. CLI11 would split a word like [a,b].
int take_command(int argc, char** argv, std::string_view subcommand, std::vector<std::string>& command) {
  char** const dashes = std::find(argv, argv + argc, std::string_view{"--"});
  if (dashes == argv + argc || argv[1] != subcommand) return argc;
  command.assign(dashes + 1, argv + argc);
  return static_cast<int>(dashes - argv);
}

CLI::App* add_serve_command(CLI::App& app, squall::tools::ServeArguments& serve) {
  CLI::App* command = app.add_subcommand("serve", "serve the simulated cluster to real clients, by default on loopback ports");
  command->footer(
      "squall serve SCENARIO -- COMMAND... runs the command with BOOTSTRAP_SERVERS set, and ends when it exits.\nWithout a "
      "command, it serves until SIGINT or SIGTERM.\n\nExit codes: 0 passed; 1 the command or a check failed, or the run was "
      "inconclusive; 2 bad usage or scenario, a taken port, or a command that cannot be started; 3 internal error.");
  command->add_option("scenario", serve.run.scenario, "a file, or the name of a shipped scenario")->required();
  command->add_option("--seed", serve.run.seed, "the seed (default: the scenario's first)")->check(check_seed);
  command->add_option("--port", serve.first_port, "the first broker's port; the others follow it (default: free ports)")
      ->check(CLI::Range(1, 65535));
  command->add_option("--control-port", serve.control_port, "the control API's port (default: a free port)")
      ->check(CLI::Range(1, 65535));
  command
      ->add_option("--listen", serve.listen,
                   "the IPv4 address of the brokers and the unauthenticated control API; 0.0.0.0 for all")
      ->type_name("ADDRESS")
      ->capture_default_str();
  command
      ->add_option("--advertise", serve.advertise,
                   "the host that clients connect to (default: that of --listen; 127.0.0.1 for 0.0.0.0)")
      ->type_name("HOST");
  command->add_option("--timeout", serve.timeout,
                      "stop after this wall-clock time; a running command fails (default: 10m with a command)");
  command->add_option("--memory-limit", serve.memory_limit, "stop and fail when squall uses more memory than this")
      ->capture_default_str();
  command->add_option("--ready-file", serve.ready_file, "write the addresses to this JSON file when the cluster is ready")
      ->check(output_file());
  command->add_option("--bundle", serve.run.bundle, "record the clients' requests in a file that replays the cluster's side")
      ->check(output_file());
  command->add_option("--page", serve.run.page, "write an HTML report of this run")->check(output_file());
  command->add_option("--trace", serve.run.trace, "write a trace file for Perfetto or chrome://tracing");
  command->add_flag("--json", serve.run.json, "print JSON on standard output, and the command's output on standard error");
  command->add_flag("--verbose,-v", serve.run.verbose, "print every server event, check, impact row and fault target");
  squall::tools::add_length_options(*command, serve.run);
  squall::tools::add_pcap_options(*command, serve.run, output_file());
  return command;
}

CLI::App* add_test_command(CLI::App& app, squall::tools::TestArguments& test) {
  CLI::App* command = app.add_subcommand("test", "find, shrink and explain a bug in your own application");
  command->footer(
      "squall test [SCENARIO] -- COMMAND... runs the command with BOOTSTRAP_SERVERS set: first without faults, then with "
      "faults aimed at its topics and groups.\n\nExit codes: 0 passed; 1 the application failed, or the search was "
      "inconclusive; 2 bad usage, or the program cannot be tested as given; 3 Squall's own cluster failed, or an internal "
      "error.");
  command->add_option("scenario", test.scenario,
                      "a file with the cluster, applications, feeds or outcomes (default: three brokers)");
  command->add_option("--budget", test.budget, "end the search after this time")->capture_default_str();
  command->add_option("--cpu-budget", test.cpu_budget, "end the search when all processes together have used this CPU time");
  command->add_option("--runs", test.runs, "end the search after this many runs with faults")
      ->check(CLI::Range(1, 1'000'000'000));
  command->add_option("--rounds", test.rounds, "end the search after this many rounds; the first uses every fault pattern")
      ->check(CLI::Range(1, 1'000'000'000));
  command->add_option("--failures", test.failures, "stop after this many distinct failures; 0: never")
      ->check(CLI::Range(0, 1'000'000'000))
      ->capture_default_str();
  command->add_option("--shrink-budget", test.shrink_budget, "further time for shrinking a failure; 0s: do not shrink")
      ->capture_default_str();
  command->add_option("--seed", test.seed, "the seed of the search")->check(check_seed)->capture_default_str();
  command->add_option("--jobs,-j", test.jobs, "parallel runs (default: one per core; in real time 1)")
      ->check(CLI::Range(1, 4096));
  squall::tools::add_time_option(*command, test.time, test.date);
  command
      ->add_option("--target", test.target, "the servers: simulator (default), kafka-sim:VERSION, kafka-sim:PATH or squall-sim")
      ->check(squall::tools::check_target_text);
  add_test_subject_options(*command, test);
  command
      ->add_option("--faults", test.faults,
                   "use only these patterns or families: kill, stop, pause, scale, request, broker, outage, service, http, "
                   "load, threads, routine. `default` stands for all of those; bad-input runs only if it is named")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_option("--skip-faults", test.skipped_faults, "leave out these patterns or families")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_option("--min-patterns", test.min_patterns,
                      "exit with 1 unless this share of the patterns had an effect, such as 80%");
  command->add_flag("--require-results", test.requires_results, "exit with 1 unless the results of every input are checked");
  command->add_option("--out,-o", test.out, "the directory for the scenarios, the bundle and the HTML report")
      ->check(CLI::Validator{output_file()}.description("DIRECTORY"))
      ->capture_default_str();
  command->add_option("--junit", test.junit, "write a JUnit XML report")->check(output_file());
  command->add_flag("--json", test.json, "print JSON on standard output");
  command->add_flag("--verbose,-v", test.verbose, "print the programs' output without faults, and a line for each run")
      ->excludes("--json");
  return command;
}

// The options of both `sweep` and `fuzz`.
void add_search_options(CLI::App& command, squall::tools::SweepArguments& sweep, const std::string& failures_default) {
  command.add_option("--jobs,-j", sweep.jobs, "parallel runs (default: one per core)")->check(CLI::Range(1, 4096));
  command.add_option("--shard", sweep.shard, "run shard i/n of the sweep; auto/n takes i from Slurm or Kubernetes");
  command.add_option("--budget", sweep.budget, "start no run after this time, such as 10m");
  command.add_option("--cpu-budget", sweep.cpu_budget, "start no run after all processes together have used this CPU time");
  command
      .add_option("--failures", sweep.failures, "stop after this many failures; 0: never (default: " + failures_default + ")")
      ->check(CLI::Range(0, 1'000'000'000));
  command.add_option("--verify", sweep.verify, "percentage of runs to repeat and compare event by event, such as 5%");
  command.add_option("--results", sweep.results, "store results in this SQLite database, and skip the runs already in it");
  command
      .add_option("--out,-o", sweep.out,
                  "the directory for files that replay failures (default: squall-bundles, next to --results)")
      ->check(CLI::Validator{output_file()}.description("DIRECTORY"));
  squall::tools::add_baseline_options(command, sweep.against, sweep.against_seeds);
  command.add_option("--reach", sweep.reach, "fail if probe coverage is below this, such as 80%");
  command.add_option("--label", sweep.label, "name of this build in the report, such as a commit or version");
  command.add_flag("--timelines", sweep.timelines, "store the timelines of passing runs too");
  command.add_flag("--faults", sweep.faults, "print fault statistics: targets, and how often a fault had an effect");
  command.add_option("--junit", sweep.junit, "write a JUnit XML report");
  command.add_flag("--json", sweep.json, "print JSON on standard output");
}

void add_sweep_options(CLI::App& command, squall::tools::SweepArguments& sweep) {
  command.add_option("scenarios", sweep.scenarios,
                     "directories, files or names (default: all shipped scenarios but the benchmarks)");
  command.add_option("--seeds", sweep.seeds, "a range A..B (default: each scenario's own)");
  command.add_flag("--explore", sweep.explore,
                   "spend the budget on scenarios that reach new states, and fork runs at rare coverage probes");
  command.add_option("--vary", sweep.vary, "KEY=a,b,c: run with each value and compare the impact; may be repeated")
      ->allow_extra_args(false);
  squall::tools::add_time_option(command, sweep.time, sweep.date);
  add_target_options(command, sweep.target, sweep.keep);
  add_search_options(command, sweep, "1; with --vary 0, counted per variant");
  CLI::Option* const limit =
      command.add_option("--limit", sweep.limit, "KEY=A..B: find the value, from A towards B, at which a seed stops passing");
  command.add_option("--margin", sweep.margin, "with --limit, fail unless the seeds pass this far from A, such as 30%")
      ->needs(limit);
  // With `excludes`, the help would repeat this for each option.
  command.parse_complete_callback([&command, limit] {
    constexpr std::array usable{"scenarios", "--seeds", "--jobs", "--json", "--limit", "--margin"};
    for (const CLI::Option* other : command.get_options()) {
      if (!limit->empty() && !other->empty() && std::ranges::count(usable, other->get_name()) == 0)
        throw CLI::ExcludesError{"--limit", other->get_name()};
    }
  });
}

void add_fuzz_options(CLI::App& command, squall::tools::FuzzArguments& fuzz) {
  command.add_option("--seeds", fuzz.sweep.seeds, "a range A..B, or with a budget A.. (default: 1..)");
  command.add_option(
      "--focus", fuzz.focus,
      "generate only scenarios with this feature: storage, compaction, transactions, tiered, link, security, groups, quorum, "
      "replication, zookeeper, kubernetes, share or large; or search only components, or one component:NAME (default: all)");
  command.add_flag("--no-components", fuzz.no_components, "give the whole budget to clusters, and none to component searches");
  command.add_flag("--no-feedback", fuzz.no_feedback,
                   "with a budget, run only new seeds: no corpus, and nothing derived from earlier runs");
  command
      .add_option("--without", fuzz.without,
                  "switch mechanisms off, to measure them: components, corpus, mutations, feature-time, "
                  "held-messages, episodes, upgrade, needed-faults or restart-comparison")
      ->delimiter(',');
  command.add_option("--corpus", fuzz.corpus, "with a budget, start from the runs in this file instead of the built-in corpus");
  command.add_option("--save-corpus", fuzz.save_corpus, "write a small set of runs that reaches the same probes to this file");
  CLI::Option* show =
      command.add_option("--show", fuzz.show, "print the scenario of this seed, and run nothing")->check(check_seed);
  command
      .add_option(
          "--target", fuzz.sweep.target,
          "search server programs in virtual time: squall-sim, kafka-sim:VERSION or kafka-sim:PATH (default: simulator)")
      ->check(squall::tools::check_target_text);
  command.add_option("--keep", fuzz.sweep.keep,
                     "keep the servers' logs and data of all runs in this directory, not only those of failures");
  add_search_options(command, fuzz.sweep, "1");
  for (const char* other :
       {"--seeds", "--budget", "--cpu-budget", "--json", "--results", "--junit", "--out", "--corpus", "--save-corpus"})
    show->excludes(command.get_option(other));
}

std::string compare_footer() {
  std::string text = "Faults:\n";
  for (const auto& fault : squall::scenarios::compared_faults()) text += fmt::format("  {:<28}{}\n", fault.name, fault.help);
  return text +
         "\nExit codes: 0 every run was measured; 1 a check failed or a cluster did not recover; 2 bad usage; 3 internal "
         "error.";
}

void add_compare_options(CLI::App& command, squall::tools::CompareArguments& compare) {
  command.footer(compare_footer());
  command.add_option("--planes", compare.planes, "metadata modes, such as kraft (default: all)")->delimiter(',');
  command
      .add_option("--faults", compare.faults, "faults from the list below, such as controller-crash,broker-loss (default: all)")
      ->delimiter(',');
  command.add_option("--partitions", compare.partitions, "partition counts, such as 1k,10k")
      ->delimiter(',')
      ->capture_default_str();
  command.add_option("--topics", compare.topics, "topic counts, such as 1,100 (default: one per 5,000 partitions)")
      ->delimiter(',');
  command.add_option("--brokers", compare.brokers, "broker counts, such as 3,12")
      ->delimiter(',')
      ->check(CLI::Range(2, 64))
      ->capture_default_str();
  command.add_option("--seeds", compare.seeds, "a range A..B, run for every combination")->capture_default_str();
  command.add_option("--jobs,-j", compare.jobs, "parallel runs (default: one per core)")->check(CLI::Range(1, 4096));
  command
      .add_option("--profile", compare.profile,
                  "a hardware profile from `squall list profiles`, or a file from `squall calibrate`")
      ->capture_default_str();
  command
      .add_option("--timeout", compare.timeouts,
                  "KEY=TIME, such as zookeeper.session.timeout.ms=6s or broker.session.timeout.ms=6s; may be repeated")
      ->delimiter(',');
  command
      .add_option_function<std::string>(
          "--equal-timeouts", [&compare](const std::string& time) { compare.equal_timeouts = time; },
          "give both modes the same failure-detection timeout (without a value: 9s)")
      ->expected(0, 1)
      ->excludes("--timeout");
  command.add_option(
      "--target", compare.targets,
      "also measure what clients see on squall, kafka:PATH, squall-sim, kafka-sim:PATH or simulator; may be repeated");
  command
      .add_option("--shared-cores", compare.shared_cores,
                  "simulate one host with this many cores for all servers; 0: one machine each")
      ->check(CLI::Range(0, 4096));
  command.add_option("--warm-up", compare.warm_up, "time of writes before the fault (default: 10s, more with many partitions)");
  command.add_option("--csv", compare.csv, "write the results as CSV");
  command.add_option("--page", compare.page, "write an HTML report with charts");
  command.add_option("--write", compare.write, "write the scenarios into this directory, and run nothing");
  command.add_flag("--json", compare.json, "print JSON on standard output");
}

void add_fit_options(CLI::App& command, squall::tools::CalibrateArguments& calibrate) {
  CLI::Option* target =
      command.add_option("--target", calibrate.target, "fit a profile to failovers of squall, kafka:PATH or simulator")
          ->excludes("--dir");
  CLI::Option* from =
      command.add_option("--from", calibrate.from, "fit a profile to measurements from --save")->excludes("--dir", target);
  for (CLI::Option* list :
       {command.add_option("--planes", calibrate.planes, "metadata modes"),
        command.add_option("--faults", calibrate.faults, "faults to check the fit on, besides broker-shutdown"),
        command.add_option("--partitions", calibrate.partitions, "partition counts to fit on"),
        command.add_option("--check-partitions", calibrate.check_partitions, "other counts to check the fit on")}) {
    list->delimiter(',')->capture_default_str()->needs(target);
  }
  command.add_option("--brokers", calibrate.brokers, "number of brokers")
      ->check(CLI::Range(2, 64))
      ->capture_default_str()
      ->needs(target);
  command.add_option("--seeds", calibrate.seeds, "a range A..B, run for every combination")
      ->capture_default_str()
      ->needs(target);
  command.add_option("--timeout", calibrate.timeouts, "KEY=TIME, as for `squall compare`")->delimiter(',')->needs(target);
  command.add_option("--warm-up", calibrate.warm_up, "time of writes before the fault")->needs(target);
  command.add_option("--save", calibrate.save, "write the measurements as JSON, after each run")->needs(target);
  const std::array fit_only{
      command.add_option("--profile", calibrate.profile,
                         "the profile to start from (default: kafka-jvm for Kafka, else squall)"),
      command.add_option("--shared-cores", calibrate.shared_cores, "cores that the servers share (default: this machine's)")
          ->check(CLI::Range(0, 4096)),
      command.add_option("--jobs,-j", calibrate.jobs, "parallel simulations (default: one per core)")
          ->check(CLI::Range(1, 4096))};
  command.callback([fit_only, target, from, &calibrate] {
    if (!calibrate.target.empty() || !calibrate.from.empty()) return;
    for (const CLI::Option* option : {target, from}) {
      if (option->count() > 0) throw CLI::ValidationError{option->get_name(), "must not be empty"};
    }
    for (const CLI::Option* option : fit_only) {
      if (option->count() > 0) throw CLI::RequiresError{option->get_name(), "--target or --from"};
    }
  });
}

void add_calibrate_options(CLI::App& command, squall::tools::CalibrateArguments& calibrate) {
  command.footer(
      "Exit codes: 0 the machine was measured; 1 a run on the target or the fit failed; 2 bad usage, or a measurement or write "
      "failed; 3 internal error.");
  command.add_option("--dir", calibrate.folder, "a directory on the disk to measure")->capture_default_str();
  command.add_option("--write", calibrate.write,
                     "write a profile file for `squall compare --profile` or a scenario's `hardware`");
  command.add_flag("--json", calibrate.json, "print JSON on standard output");
  add_fit_options(command, calibrate);
}

void add_shrink_options(CLI::App& command, squall::tools::ShrinkArguments& arguments) {
  command.footer(
      "Exit codes: 0 found a smaller scenario; 1 found none; 2 bad usage, or the run does not fail a check within --seconds; "
      "3 internal error.");
  command
      .add_option("id", arguments.id, "a bundle file, a .toml scenario file, or a run id such as broker/gc_pause@17#1a2b3c4d")
      ->required();
  command.add_option("--bundle", arguments.bundle, "write a file that replays the shrunk run")->check(output_file());
  command.add_option("--out,-o", arguments.out, "the file to write (default: standard output)");
  command
      .add_option("--seconds", arguments.seconds, "time limit, in wall-clock seconds (default: 60; with server programs 1200)")
      ->check(check_shrink_seconds);
  squall::tools::add_replay_target_option(command, arguments.target);
  squall::tools::add_time_option(command, arguments.time, arguments.date);
  add_directory_option(command, arguments.directory);
  squall::tools::add_set_option(command, arguments.settings);
  command.add_option("--jobs,-j", arguments.jobs, "parallel runs (default: one per core)")->check(CLI::Range(1, 4096));
  command.add_flag("--json", arguments.json, "print JSON on standard output");
}

void check_list_kind(const std::string& what) {
  constexpr std::array<std::string_view, 12> kinds{"scenarios", "faults",    "checks",  "profiles",   "costs",       "events",
                                                   "keys",      "selectors", "waivers", "components", "differences", "errors"};
  if (std::ranges::find(kinds, what) != kinds.end()) return;
  throw CLI::ValidationError{fmt::format("cannot list \"{}\"{}", what, squall::scenarios::suggestion(what, kinds))};
}

CLI::App* add_report_command(CLI::App& app, std::vector<std::string>& databases, std::string& page) {
  CLI::App* command = app.add_subcommand("report", "write an HTML report of sweep results");
  command->footer("Exit codes: 0 the report was written, whatever the results; 2 bad usage or database.");
  command->add_option("databases", databases, "databases from `squall sweep --results`; several are merged")->required();
  command->add_option("--out,-o", page, "the HTML file to write")->capture_default_str();
  return command;
}

void describe_program(CLI::App& app) {
  app.require_subcommand(1);
  app.set_version_flag("--version",
                       "squall " + squall::tools::this_build().to_string() + "\nbuild: " + squall::tools::build_stamp.kind,
                       "print the version and commit, and exit");
  app.footer("Exit codes: 0 passed; 1 failed or inconclusive; 2 bad usage or scenario; 3 internal error.");
}

// Names an unknown command, and points to the help of the command that was given.
std::string usage_error(const CLI::App& app, const CLI::ParseError& error, std::string_view first_argument) {
  const std::vector<CLI::App*> given = app.get_subcommands();
  std::string message = error.what();
  if (given.empty() && !first_argument.empty() && !first_argument.starts_with('-')) {
    std::vector<std::string_view> names;
    for (const CLI::App* command : app.get_subcommands({})) names.emplace_back(command->get_name());
    message = fmt::format("unknown command \"{}\"{}", first_argument, squall::scenarios::suggestion(first_argument, names));
  }
  if (!given.empty() && given.front()->get_name() == "serve") {
    const std::vector<std::string> extras = given.front()->remaining();
    if (!extras.empty() && !extras.front().starts_with('-')) {
      return fmt::format("unexpected argument \"{0}\"; a command goes after `--`: squall serve SCENARIO -- {0} ...",
                         extras.front());
    }
  }
  if (!given.empty() && given.front()->get_name() == "test") {
    const std::vector<std::string> extras = given.front()->remaining();
    if (!extras.empty() && !extras.front().starts_with('-')) {
      return fmt::format("unexpected argument \"{}\"; a command goes after `--`: squall test -- COMMAND ...", extras.front());
    }
  }
  if (message.ends_with('?')) return message;
  return fmt::format("{}; see `squall {}--help`", message, given.empty() ? "" : given.front()->get_name() + " ");
}

// On a full disk, or into a pipe that nobody reads.
int cannot_be_written() {
  return squall::tools::complain("standard output cannot be written", false, squall::tools::exit_usage);
}

// Returns the option that names the kind.
const CLI::Option* add_list_command(CLI::App& app, std::string& what, bool& list_json) {
  CLI::App* list_app = app.add_subcommand(
      "list",
      "list scenarios, faults, errors, checks, waivers, differences, profiles, costs, events, keys, components or selectors");
  list_app->footer("Exit codes: 0 the list was printed; 2 bad usage.");
  const CLI::Option* kind =
      list_app->add_option("what", what, "the kind to list (default: scenarios, faults, checks and profiles)");
  list_app->add_flag("--json", list_json, "print JSON on standard output");
  return kind;
}

}  // namespace

int main(int argc, char** argv) {
  squall::runtime::isolate_bundled_openssl();
  squall::tools::exit_when_out_of_memory();
  CLI::App app{"Deterministic simulation and fault injection for Kafka clusters: every run can be replayed from its seed."};
  describe_program(app);

  RunArguments run;
  run.command = argv[0];
  const CLI::App* run_app = add_run_command(app, run);

  RunArguments replay;
  replay.command = argv[0];
  std::string id;
  const CLI::App* replay_app = add_replay_command(app, id, replay);

  squall::tools::ExplainArguments explain;
  explain.command = argv[0];
  CLI::App* explain_app = add_explain_command(app, explain, CLI::Validator{check_seed, ""});
  add_directory_option(*explain_app, explain.directory);

  squall::tools::ServeArguments serve;
  serve.run.command = argv[0];
  const CLI::App* serve_app = add_serve_command(app, serve);
  argc = take_command(argc, argv, "serve", serve.command);

  squall::tools::TestArguments test;
  test.program = argv[0];
  const CLI::App* test_app = add_test_command(app, test);
  argc = take_command(argc, argv, "test", test.command);

  squall::tools::SweepArguments sweep;
  sweep.command = argv[0];
  CLI::App* sweep_app = app.add_subcommand("sweep", "run many scenarios with many seeds, on all cores");
  add_sweep_options(*sweep_app, sweep);

  squall::tools::FuzzArguments fuzz;
  fuzz.sweep.command = argv[0];
  CLI::App* fuzz_app = app.add_subcommand("fuzz", "search for bugs with generated clusters, workloads and faults");
  add_fuzz_options(*fuzz_app, fuzz);

  squall::tools::CompareArguments compare;
  CLI::App* compare_app = app.add_subcommand("compare", "compare failover times of KRaft and ZooKeeper mode, by phase");
  add_compare_options(*compare_app, compare);

  squall::tools::CalibrateArguments calibrate;
  CLI::App* calibrate_app = app.add_subcommand("calibrate", "measure this machine's costs, or fit a profile to a real cluster");
  add_calibrate_options(*calibrate_app, calibrate);

  std::vector<std::string> databases;
  std::string page = "squall.html";
  const CLI::App* report_app = add_report_command(app, databases, page);

  squall::tools::ShrinkArguments shrink;
  shrink.command = argv[0];
  CLI::App* shrink_app =
      app.add_subcommand("shrink", "find the smallest scenario that fails like a given run, and its event chain");
  add_shrink_options(*shrink_app, shrink);

  squall::tools::CtlArguments ctl;
  const CLI::App* ctl_app = add_ctl_command(app, ctl);

  squall::tools::DoctorArguments doctor;
  const CLI::App* doctor_app = add_doctor_command(app, doctor, output_file());

  squall::tools::ImportArguments import{.program = argv[0]};
  const CLI::App* import_app = add_import_command(app, import, output_file());

  std::string what;
  bool list_json = false;
  const CLI::Option* kind = add_list_command(app, what, list_json);

  try {
    app.parse(argc, argv);
    if (kind->count() > 0) check_list_kind(what);
    const int code = run_app->parsed()         ? squall::tools::run_command(run)
                     : replay_app->parsed()    ? squall::tools::replay_command(id, std::move(replay))
                     : explain_app->parsed()   ? squall::tools::explain_command(explain)
                     : serve_app->parsed()     ? squall::tools::serve_command(serve)
                     : test_app->parsed()      ? squall::tools::test_command(test)
                     : sweep_app->parsed()     ? squall::tools::sweep_command(sweep)
                     : fuzz_app->parsed()      ? squall::tools::fuzz_command(fuzz)
                     : compare_app->parsed()   ? squall::tools::compare_command(compare)
                     : calibrate_app->parsed() ? squall::tools::calibrate_command(calibrate)
                     : ctl_app->parsed()       ? squall::tools::ctl_command(ctl)
                     : doctor_app->parsed()    ? squall::tools::doctor_command(doctor)
                     : import_app->parsed()    ? squall::tools::import_command(import)
                     : report_app->parsed()    ? squall::tools::report_command(databases, page)
                     : shrink_app->parsed()    ? squall::tools::shrink_command(shrink)
                                               : squall::tools::list_command(what, list_json);
    return std::fflush(stdout) == 0 && std::ferror(stdout) == 0 ? code : cannot_be_written();
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);  // --help, --version
    return squall::tools::complain(usage_error(app, error, argc > 1 ? argv[1] : ""), asks_for_json(argc, argv),
                                   squall::tools::exit_usage);
  } catch (const std::exception& error) {
    if (std::ferror(stdout) != 0) return cannot_be_written();
    return squall::tools::complain(std::string{"internal error: "} + error.what(), false, squall::tools::exit_harness);
  }
}
