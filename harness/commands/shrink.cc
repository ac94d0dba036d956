#include "harness/shrink/shrink.h"

#include <fmt/format.h>
#include <unistd.h>

#include <nlohmann/json.hpp>

#include <bit>
#include <chrono>
#include <cstdio>

#include "base/text.h"
#include "harness/commands/commands.h"
#include "harness/commands/replay_source.h"
#include "harness/commands/trials.h"
#include "harness/host/child_runs.h"
#include "harness/host/freed_memory.h"
#include "harness/host/whole_file.h"
#include "harness/language/print.h"
#include "harness/runner/runner.h"
#include "reports/run/json.h"

namespace squall::tools {
namespace {

using scenarios::Failure;
using scenarios::Scenario;
using scenarios::Shrunk;
using scenarios::Size;
using std::chrono::steady_clock;

// How much there is to read, and to wait for.
struct Measure {
  Size size;
  std::size_t faults = 0;  // that struck before the check failed
  Duration at{};           // when it failed
};

Measure measure(const Scenario& scenario, const Failure& failure) {
  return {scenarios::size_of(scenario, failure.seed), failure.firings.size(), failure.at};
}

struct Outcome {
  std::string id;  // of the original run
  Measure before;
  Measure after;
  Shrunk shrunk;
  std::string text;
  std::size_t runs = 0;
  std::chrono::duration<double> wall{};

  [[nodiscard]] bool smaller() const {
    return after.size.lines < before.size.lines || after.size.nodes < before.size.nodes || after.faults < before.faults;
  }
};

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
    escaped +=
        is_control ? nlohmann::json(character).dump(-1, ' ', /*ensure_ascii=*/true).substr(1, 6) : std::string{character};
    toml.remove_prefix(character.size());
  }
  return escaped;
}

void show_text(const Outcome& outcome, const ShrinkArguments& arguments) {
  const Failure& failure = outcome.shrunk.failure;
  fmt::print(stderr, "{} still fails, at {}: {}\n", failure.check, scenarios::show_time(Instant{failure.at}),
             printable(failure.what));
  const auto row = [](std::string_view what, auto before, auto after) {
    fmt::print(stderr, "  {:<16}{:>8} -> {}\n", what, before, after);
  };
  const auto seconds = [](Duration time) { return fmt::format("{:.1f}", static_cast<double>(time.count()) / 1e9); };
  row("lines", outcome.before.size.lines, outcome.after.size.lines);
  row("faults", outcome.before.faults, outcome.after.faults);
  row("nodes", outcome.before.size.nodes, outcome.after.size.nodes);
  row("virtual seconds", seconds(outcome.before.at), seconds(outcome.after.at));
  fmt::print(stderr, "{} runs in {:.0f} s{}\n", outcome.runs, outcome.wall.count(),
             outcome.shrunk.complete ? "; nothing more can be left out" : "; with more --seconds it may become smaller");
  if (!outcome.smaller()) fmt::print(stderr, "it is no smaller than it was\n");
  if (arguments.out.empty()) {
    fmt::print(stderr, "run: {} run FILE (what is on standard output)\n", shell_quoted(arguments.command));
  } else {
    fmt::print(stderr, "run: {}\n", pasteable_command(arguments.command, "run", arguments.out));
  }
  if (!arguments.bundle.empty())
    fmt::print(stderr, "replay: {}\n", pasteable_command(arguments.command, "replay", arguments.bundle));
}

void show_json(const Outcome& outcome, const ShrinkArguments& arguments) {
  const Failure& failure = outcome.shrunk.failure;
  scenarios::JsonWriter json;
  json.begin_object().member("verdict", outcome.smaller() ? "shrunk" : "no-smaller").member("id", valid_utf8(outcome.id));
  json.member("check", failure.check).member("what", failure.what).member("seed", failure.seed);
  for (const auto& [name, one] : {std::pair{"before", &outcome.before}, std::pair{"after", &outcome.after}}) {
    json.key(name).begin_object().member("lines", one->size.lines);
    json.member("lines_of_faults_and_workloads", one->size.lines_of_faults_and_workloads).member("faults", one->faults);
    json.member("nodes", one->size.nodes).key("virtual_s").seconds(one->at.count()).end_object();
  }
  json.member("complete", outcome.shrunk.complete).member("runs", outcome.runs);
  json.key("wall_s").seconds(std::chrono::duration_cast<Duration>(outcome.wall).count());
  json.member("scenario", outcome.text);
  if (!arguments.bundle.empty()) json.member("bundle", valid_utf8(arguments.bundle));
  json.end_object();
  fmt::print("{}\n", json.text());
}

// On a terminal one line that is written over; in a pipe nothing.
void show_step(std::string_view step, const Shrunk& shrunk, std::size_t runs) {
  if (isatty(STDERR_FILENO) != 1) return;
  fmt::print(stderr, "\r\x1b[K{} runs: fails at {} with {} faults; next: {}", runs,
             scenarios::show_time(Instant{shrunk.failure.at}), shrunk.failure.firings.size(), printable(step));
  std::fflush(stderr);
}

// Runs in a child process, because the run may end in an assert. Empty if the child died.
std::string trace_of_shrunk(const Scenario& scenario, std::uint64_t seed) {
  ChildRuns child{run_limit, 1, [&](const ChildJob& job) {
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
  const auto report = nlohmann::json::parse(ended.front().output, nullptr, /*allow_exceptions=*/false);
  return report.is_object() ? report.value("trace", "") : "";
}

int write_shrunk_bundle(const Outcome& outcome, const ShrinkArguments& arguments) {
  const std::string name = arguments.out.empty() ? "shrunk" : arguments.out;
  const auto scenario = scenarios::parse_scenario(outcome.text, name, name);
  if (!scenario) return complain("internal error: " + scenario.error().to_string(), arguments.json, exit_harness);
  const scenarios::RunId id{name, outcome.shrunk.failure.seed, scenario->digest};
  if (write_whole(arguments.bundle, bundle_text(*scenario, id.to_string(), trace_of_shrunk(*scenario, id.seed))))
    return exit_held;
  return complain(arguments.bundle + " cannot be written", arguments.json, exit_usage);
}

int write_out(const Outcome& outcome, const ShrinkArguments& arguments) {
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
  arguments.json ? show_json(outcome, arguments) : show_text(outcome, arguments);
  return outcome.smaller() ? exit_held : exit_failed;
}

}  // namespace

int shrink_command(const ShrinkArguments& arguments) {
  const auto source = load_replay_source(arguments.id);
  if (!source) return complain(source.error(), arguments.json, exit_usage);
  const auto writable = check_output_paths({source->input(), {"the properties file", source->scenario.properties_file}},
                                           {{"--out", arguments.out}, {"--bundle", arguments.bundle}});
  if (!writable) return complain(writable.error(), arguments.json, exit_usage);
  warn_of_different_build(*source);
  const Scenario& scenario = source->scenario;
  const scenarios::RunId& run = source->id;
  keep_freed_memory();
  const auto begun = steady_clock::now();
  ProcessTrials trials{std::chrono::duration<double>{arguments.seconds}};
  const std::optional<Failure> failure = trials.fail(scenario, run.seed, run.branches);
  if (!failure) {
    const std::string why = !trials.death().empty() ? trials.death() + ": that cannot be shrunk"
                            : trials.over() ? fmt::format("does not end in {} s; allow it more --seconds", arguments.seconds)
                                            : "fails no check: there is nothing to shrink";
    return complain(fmt::format("{} {}", arguments.id, why), arguments.json, exit_usage);
  }
  Outcome outcome;
  outcome.id = run.to_string();
  outcome.before = measure(scenario, *failure);
  outcome.shrunk = shrink(scenario, *failure, trials, [&](std::string_view step, const Shrunk& shrunk) {
    if (!arguments.json) show_step(step, shrunk, trials.runs());
  });
  if (!arguments.json && isatty(STDERR_FILENO) == 1) fmt::print(stderr, "\r\x1b[K");
  // A scenario is run from its beginning, and so far only the branch has failed.
  if (!run.branches.empty() && outcome.shrunk.scenario.digest == scenario.digest && outcome.shrunk.failure.seed == run.seed) {
    return complain(
        fmt::format("{} fails where it branched off, and no scenario was found that fails without that", arguments.id),
        arguments.json, exit_failed);
  }
  const Scenario result = finished(outcome.shrunk, outcome.id);
  outcome.text = with_controls_escaped(scenarios::print_scenario(result));
  outcome.after = measure(result, outcome.shrunk.failure);
  outcome.runs = trials.runs();
  outcome.wall = steady_clock::now() - begun;
  return write_out(outcome, arguments);
}

}  // namespace squall::tools
