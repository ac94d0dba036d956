#include "sim/search/shrink/shrink.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <csignal>
#include <cstdio>

#include "core/base/json.h"
#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/commands/shrink_report.h"
#include "sim/components/catalogue.h"
#include "sim/runner/runner.h"
#include "sim/runner/scale/estimate.h"
#include "sim/scenario/language/print.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/serve/whole_file.h"
#include "sim/targets/hosted/program_identity.h"
#include "tools/squall/commands/chain_run.h"
#include "tools/squall/commands/commands.h"
#include "tools/squall/commands/program_runs.h"
#include "tools/squall/commands/replay_source.h"
#include "tools/squall/commands/server_log_option.h"
#include "tools/squall/commands/set_option.h"
#include "tools/squall/commands/trials.h"
#include "tools/squall/host/child_runs.h"
#include "tools/squall/host/freed_memory.h"
#include "tools/squall/host/library.h"
#include "tools/squall/host/memory_limit.h"
#include "tools/squall/host/status_line.h"

namespace squall::tools {
namespace {

using scenarios::Failure;
using scenarios::Scenario;
using scenarios::Shrunk;
using std::chrono::steady_clock;

volatile std::sig_atomic_t shrink_stop_signal = 0;

reports::ShrinkMeasure measure(const Scenario& scenario, const Failure& failure) {
  Duration delays{};
  for (const scenarios::Firing& one : failure.firings) {
    if (!scenario.applications.empty() && one.fault < scenario.faults.size() &&
        scenario.faults[one.fault].kind == scenarios::FaultKind::fiber_delay)
      delays += one.lasts;
  }
  return {scenarios::size_of(scenario, failure.seed), failure.firings.size(), failure.at, delays};
}

// The scenario as it is written out: it says where it comes from, and has one seed.
Scenario finished(const Shrunk& shrunk, const std::string& id) {
  Scenario scenario = shrunk.scenario;
  scenario.title = fmt::format("{} fails, as in {}", shrunk.failure.check, printable(id));
  scenario.run.first_seed = scenario.run.last_seed = shrunk.failure.seed;
  return scenario;
}

// TOML allows C1 controls and bidirectional overrides in strings, but a terminal would act on them. JSON's escapes are valid
// TOML.
std::string with_controls_escaped(std::string_view toml) {
  std::string escaped;
  while (!toml.empty()) {
    const int length = std::max(1, std::countl_one(static_cast<unsigned char>(toml.front())));
    const std::string_view character = toml.substr(0, static_cast<std::size_t>(length));
    const bool is_control = length > 1 && printable(character) != character;
    escaped += is_control ? Json{character}.dump({.ascii = true}).substr(1, 6) : std::string{character};
    toml.remove_prefix(character.size());
  }
  return escaped;
}

// A shrunk sequence leaves out every argument that has its default, so these lines say what its operations do.
std::string operations_legend(const reports::ShrinkOutcome& outcome) {
  const auto& spec = outcome.shrunk.scenario.component;
  if (!spec) return "";
  const auto all = components::all_components();
  const auto listed =
      std::ranges::find(all, spec->name.text, [](const components::ListedComponent& one) { return one.component->name; });
  if (listed == all.end()) return "";
  const auto line = [](std::string_view name, std::string_view help, const components::OperationKind& kind) {
    std::string text = fmt::format("  {}: {}{}", name, help, kind.parameters.empty() ? "" : "; by default");
    for (const components::Parameter& one : kind.parameters)
      text +=
          one.words.empty() ? fmt::format(" {}={}", one.name, one.least) : fmt::format(" {}={}", one.name, one.words.front());
    return text + "\n";
  };
  const components::Component& component = *listed->component;
  std::string text = "what they do:\n" + line("the component", component.help, component.settings);
  for (const components::OperationKind& kind : component.operations) {
    const auto uses_it = [&](const auto& operation) { return operation.text.substr(0, operation.text.find(' ')) == kind.name; };
    if (std::ranges::any_of(spec->operations, uses_it)) text += line(kind.name, kind.help, kind);
  }
  return text;
}

void show_text(const reports::ShrinkOutcome& outcome, const ShrinkArguments& arguments) {
  fmt::print(stderr, "{}{}", reports::shrink_text(outcome), operations_legend(outcome));
  if (arguments.out.empty()) {
    fmt::print(stderr, "run: {} run FILE (save standard output as FILE)\n", shell_quoted(arguments.command));
  } else {
    fmt::print(stderr, "run: {}\n", pasteable_command(arguments.command, "run", arguments.out));
  }
  if (!arguments.bundle.empty())
    fmt::print(stderr, "replay: {}\n", pasteable_command(arguments.command, "replay", arguments.bundle));
}

std::string step_text(std::string_view step, const Shrunk& shrunk) {
  return fmt::format("fails at {} with {}; next: {}", scenarios::show_time(Instant{shrunk.failure.at}),
                     counted(shrunk.failure.firings.size(), "fault"), step);
}

std::string shrunk_text(const Shrunk& shrunk, const std::string& id, const ShrinkArguments& arguments) {
  return with_controls_escaped(scenarios::print_scenario(relocated(finished(shrunk, id), arguments.out)));
}

// Runs in a child process, because the run may end in an assert. Empty if the child died.
std::string trace_of_shrunk(const Scenario& scenario, std::uint64_t seed) {
  ChildRuns child{scenario.cluster.programs.empty() ? run_limit : hosted_run_limit, 1, [&](const ChildJob& job) {
                    RunArguments run;
                    run.loaded = &scenario;
                    run.seed = job.seed;
                    run.json = true;
                    return run_command(run);
                  }};
  std::fflush(stdout);
  if (!child.start({0, seed})) return {};
  std::vector<EndedRun> ended;
  while (ended.empty()) ended = child.wait(std::chrono::seconds{1});
  const Json report = Json::parse(ended.front().output).value_or(Json{});
  return std::string{report["trace"].string().value_or("")};
}

int write_shrunk_bundle(const reports::ShrinkOutcome& outcome, const ShrinkArguments& arguments) {
  const std::string name = arguments.out.empty() ? "shrunk" : arguments.out;
  const Scenario& shrunk = outcome.shrunk.scenario;
  // The text for --out has other directories.
  auto scenario = scenarios::parse_scenario(
      !runs_programs(shrunk) ? outcome.text : scenarios::print_scenario(finished(outcome.shrunk, outcome.id)), name, name);
  if (!scenario) return complain("internal error: " + scenario.error().to_string(), arguments.json, exit_harness);
  scenario->directory = shrunk.directory;
  const scenarios::RunId id{name, outcome.shrunk.failure.seed, scenario->digest};
  const Json report = report_of(outcome.shrunk.failure);
  const std::string trace =
      report.is_null() ? trace_of_shrunk(*scenario, id.seed) : std::string{report["trace"].string().value_or("")};
  if (write_whole(arguments.bundle,
                  bundle_text(*scenario, scenarios::id_with_programs(id.to_string(), *scenario), trace, nullptr, report)))
    return exit_held;
  return complain(arguments.bundle + " cannot be written", arguments.json, exit_usage);
}

int write_out(const reports::ShrinkOutcome& outcome, const ShrinkArguments& arguments) {
  if (!arguments.out.empty()) {
    if (!write_whole(arguments.out, outcome.text)) {
      return complain(arguments.out + " cannot be written", arguments.json, exit_usage);
    }
  } else if (!arguments.json) {
    fmt::print("{}", outcome.text);
  }
  if (!arguments.bundle.empty()) {
    if (const int code = write_shrunk_bundle(outcome, arguments); code != exit_held) return code;
  }
  arguments.json ? fmt::print("{}", reports::shrink_json(outcome, arguments.bundle)) : show_text(outcome, arguments);
  return outcome.smaller() ? exit_held : exit_failed;
}

}  // namespace

int shrink_command(const ShrinkArguments& arguments) {
  auto source = load_run_to_change(arguments.id, arguments.target, "shrunk");
  if (!source) return complain(source.error(), arguments.json, exit_usage);
  const auto writable = check_output_paths(input_paths(source->input(), source->scenario),
                                           {{"--out", arguments.out}, {"--bundle", arguments.bundle}});
  if (!writable) return complain(writable.error(), arguments.json, exit_usage);
  const auto prepared = prepare_programs(*source, arguments.time, arguments.directory, arguments.target);
  if (!prepared) return complain(prepared.error(), arguments.json, exit_usage);
  if (const auto date = apply_date_option(source->scenario, arguments.date); !date)
    return complain(date.error(), arguments.json, exit_usage);
  if (!recorded_server_log(*source).empty())
    fmt::print(stderr, "the bundle's run used --server-log; shrinking uses the default levels, which may change the run\n");
  warn_of_different_build(*source);
  if (const auto changed = apply_set_options(*source, arguments.settings); !changed)
    return complain(changed.error(), arguments.json, exit_usage);
  Scenario scenario = source->scenario;
  const scenarios::RunId& run = source->id;
  // "auto" would choose another factor for each smaller scenario.
  scenario.run.scale = scenarios::scale_factor_of(scenarios::freeze(scenario, run.seed));
  if (const auto fits = check_run_fits(scenario, run.seed); !fits) return complain(fits.error(), arguments.json, exit_usage);
  keep_freed_memory();
  const auto begun = steady_clock::now();
  const bool has_servers = !scenario.cluster.programs.empty();
  const double seconds = arguments.seconds.value_or(has_servers ? 1'200 : 60);
  ProcessTrials trials{std::chrono::duration<double>{seconds},
                       has_servers && arguments.jobs == 0 ? default_jobs(scenario, run.seed) : arguments.jobs};
  std::string status = runs_programs(scenario) ? "repeating the failure" : "";
  trials.on_wait([&] {
    if (!arguments.json && !status.empty() && is_status_due())
      show_status(
          fmt::format("{}: {} ({:.0f} of {:.0f} s)", counted(trials.runs(), "run"), status, trials.spent() * seconds, seconds));
  });
  const std::optional<Failure> failure =
      trials.fail(scenario, run.seed, run.branches,
                  source->bundle && source->bundle->programs ? source->bundle->programs->preemptions : "");
  if (!failure) {
    const std::string why = !trials.death().empty() ? trials.death() + ": only a failed check can be shrunk"
                            : trials.over()         ? fmt::format("does not finish in {} s; raise --seconds", seconds)
                                                    : "fails no check: there is nothing to shrink";
    return complain(fmt::format("{} {}", arguments.id, why), arguments.json, exit_usage);
  }
  reports::ShrinkOutcome outcome;
  outcome.id = scenarios::id_with_programs(run.to_string(), scenario);
  outcome.before = measure(scenario, *failure);
  // Ctrl-C or SIGTERM ends the search, and the smallest scenario so far is written.
  trials.stop_when(shrink_stop_signal);
  const auto stop = [](int signal) { shrink_stop_signal = signal; };
  const auto on_interrupt = std::signal(SIGINT, stop);
  const auto on_termination = std::signal(SIGTERM, stop);
  outcome.shrunk = shrink(scenario, *failure, trials, [&](std::string_view step, const Shrunk& shrunk) {
    status = step_text(step, shrunk);
    // Runs of programs are slow, and the job may be killed. `write_out` reports an error.
    if (runs_programs(scenario) && !arguments.out.empty())
      std::ignore = write_whole(arguments.out, shrunk_text(shrunk, outcome.id, arguments));
  });
  std::signal(SIGINT, on_interrupt);
  std::signal(SIGTERM, on_termination);
  clear_status();
  // A scenario is run from its beginning, and so far only the branch has failed.
  if (outcome.shrunk.failure.forked) {
    return complain(fmt::format("{} fails only as a forked run (--explore); no scenario was found that fails without the fork",
                                arguments.id),
                    arguments.json, exit_failed);
  }
  const Scenario result = finished(outcome.shrunk, outcome.id);
  outcome.text = shrunk_text(outcome.shrunk, outcome.id, arguments);
  outcome.after = measure(result, outcome.shrunk.failure);
  outcome.applications = report_of(outcome.shrunk.failure)["applications"];
  // The chain takes one more run, which is too long to wait for after Ctrl-C if the servers are programs.
  if (outcome.applications.is_null() && (!has_servers || shrink_stop_signal == 0))
    outcome.chain = chain_of_run(result, outcome.shrunk.failure);
  outcome.runs = trials.runs();
  outcome.wall = steady_clock::now() - begun;
  const int code = write_out(outcome, arguments);
  return shrink_stop_signal != 0 && (code == exit_held || code == exit_failed) ? 128 + shrink_stop_signal : code;
}

}  // namespace squall::tools
