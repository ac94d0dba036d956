#include "tools/squall/commands/program_runs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "sim/features/applications/keys/image_mounts.h"
#include "sim/programs/host.h"
#include "sim/scenario/language/date.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/commands/server_log_option.h"

namespace squall::tools {
namespace {

void announce_servers(const scenarios::Scenario& scenario) {
  fmt::print(stderr, "the bundle runs these server programs:\n");
  const auto show = [](const std::string& label, const std::string& program) {
    if (!program.empty()) fmt::print(stderr, "  {}: {}\n", printable(label), printable(program));
  };
  for (const scenarios::ProgramChoice& one : scenario.cluster.programs)
    show(one.nodes.empty() ? "cluster" : one.nodes, one.program);
  for (const scenarios::FaultSpec& fault : scenario.faults) show(fault.name, fault.step.program);
}

void announce_commands(const scenarios::Scenario& scenario) {
  if (!scenario.cluster.programs.empty()) announce_servers(scenarios::with_absolute_programs(scenario));
  if (scenario.applications.empty()) return;
  fmt::print(stderr, "the bundle runs these commands from {}:\n", printable(scenario.directory));
  const auto show = [](const std::string& label, const scenarios::CommandWords& words, const scenarios::Variables& env) {
    std::string text;
    for (const auto& [name, value] : env) text += fmt::format("{}={} ", shell_quoted(name), shell_quoted(value));
    text += command_text(words);
    if (!text.empty()) fmt::print(stderr, "  {}: {}\n", printable(label), text);
  };
  for (const scenarios::ApplicationSpec& one : scenario.applications) {
    if (!one.image.empty()) fmt::print(stderr, "  {}: the image {}\n", printable(one.name), printable(one.image));
    show(one.directory == "." ? one.name : one.name + " in " + one.directory, one.command, one.env);
    show(one.name + " setup", one.setup, {});
    show(one.name + " ready", one.ready.command, {});
    show(one.name + " check", one.check, {});
  }
  for (const scenarios::FaultSpec& fault : scenario.faults) show(fault.name, fault.step.command, fault.step.env);
  for (const scenarios::OutcomeSpec& outcome : scenario.outcomes) {
    show("inputs", outcome.inputs.command, {});
    for (const scenarios::OutcomeSource& results : outcome.results) show("results", results.command, {});
  }
}

std::expected<void, std::string> apply_replay_target(ReplaySource& source, const std::string& option) {
  const auto target = scenarios::parse_target(option);
  if (!target) return std::unexpected(target.error());
  if (target->is_real()) {
    return std::unexpected(
        fmt::format("--target {}: runs in real time do not repeat; use squall-sim or kafka-sim:PATH", option));
  }
  if (!target->program.empty() && source.bundle && source.bundle->recording) {
    return std::unexpected(
        "--target is not available for a bundle of `squall serve`: its recorded requests fit only the simulated broker");
  }
  source.scenario = target->applied_to(std::move(source.scenario));
  if (option.empty() && !source.server_programs.empty() && source.scenario.cluster.programs.empty()) {
    return std::unexpected(fmt::format("the run used {}, and its id has no path; add --target {}, or use its bundle",
                                       source.server_programs,
                                       source.server_programs.starts_with("kafka") ? "kafka-sim:PATH" : "squall-sim[:PATH]"));
  }
  return scenarios::check_target_options(*target, option, source.scenario);
}

std::expected<void, std::string> check_replayed_servers(const ReplaySource& source, bool has_target) {
  if (source.scenario.cluster.programs.empty()) return {};
  const std::string label = scenarios::identify_programs(source.scenario).label;
  if (const auto possible = scenarios::check_target({}, source.scenario, source.id.seed); !possible) {
    return std::unexpected(
        possible.error().to_string() +
        (label.empty() ? "; --target replaces cluster.program, and --directory the base of relative paths" : ""));
  }
  if (has_target || source.server_programs.empty() || source.server_programs == label) return {};
  return std::unexpected(
      fmt::format("the run used {}, but its scenario names {}; add the run's --target", source.server_programs, label));
}

std::vector<std::string> changed_platform(const ProgramRecord& recorded, const ProgramRecord& replayed) {
  if (recorded.platform.empty() && !replayed.platform.empty()) return {"server programs (was the simulated broker)"};
  std::vector<std::string> changed;
  for (const auto& [name, before] : recorded.platform) {
    const auto now = replayed.platform.find(name);
    if (now != replayed.platform.end() && now->second != before)
      changed.push_back(fmt::format("{} (was {}, now {})", name, before, now->second));
  }
  return changed;
}

// A file that only one run opened is left out: that is a consequence of a change. The program's own files come first.
std::vector<std::string> changed_inputs(const ProgramRecord& recorded, const ProgramRecord& replayed) {
  std::vector<std::string> changed;
  if ((recorded.inputs.empty() && (recorded.platform.empty() || !replayed.time.empty())) || replayed.inputs.empty())
    return changed;
  for (const auto& [name, digest] : recorded.inputs) {
    const auto now = replayed.inputs.find(name);
    if (now == replayed.inputs.end() ? name.starts_with('$') : now->second != digest) changed.push_back(name);
  }
  for (const auto& [name, digest] : replayed.inputs) {
    if (name.starts_with('$') && !recorded.inputs.contains(name)) changed.push_back(name);
  }
  std::ranges::sort(changed, {}, [](const std::string& name) { return std::pair{name.find_first_of("/$") == 0, name}; });
  return changed;
}

std::string why_replay_differs(const ProgramRecord& recorded, const ProgramRecord& replayed, bool is_same_build) {
  if (recorded.time == "real" || replayed.time == "real") return "runs in real time do not repeat exactly";
  if (!replayed.time.empty() && recorded.date != replayed.date) return "the run started at another date";
  if (!is_same_build) return "another build of Squall wrote the bundle";
  if (recorded.has_random_addresses || replayed.has_random_addresses) {
    return fmt::format("{}, {}", recorded.has_random_addresses ? "in the bundle's run" : "on this machine",
                       supervisor::random_addresses_effect);
  }
  if (replayed.time.empty()) return "no recorded program, file or variable has changed; check the run with --verify";
  if (recorded.directory != replayed.directory) return "the programs ran in another directory";
  if (recorded.inputs.empty()) return "the bundle does not record the programs' files, which may have changed";
  return "no recorded file or variable has changed, so look for a new file, another CPU model or hardware randomness";
}

}  // namespace

std::string command_text(const scenarios::CommandWords& words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : " ") + shell_quoted(word);
  return text;
}

std::expected<void, std::string> apply_time_option(scenarios::Scenario& scenario, const std::string& time) {
  if (time.empty()) return {};
  if (scenario.applications.empty()) return std::unexpected("--time needs a scenario with an [[application]]");
  scenario.run.time = time;
  return {};
}

std::expected<void, std::string> apply_date_option(scenarios::Scenario& scenario, const std::string& date) {
  if (date.empty()) return {};
  if (scenario.applications.empty())
    return std::unexpected("--date needs a scenario with an [[application]]; otherwise set run.date");
  scenario.run.date = scenarios::parse_run_date(date);
  return {};
}

std::expected<void, std::string> prepare_programs(ReplaySource& source, const std::string& time, const std::string& directory,
                                                  const std::string& target) {
  scenarios::Scenario& scenario = source.scenario;
  if (auto applied = apply_replay_target(source, target); !applied) return applied;
  if (!runs_programs(scenario)) {
    if (!directory.empty()) return std::unexpected("--directory needs a scenario with an [[application]] or server programs");
    return apply_time_option(scenario, time);
  }
  if (source.bundle && source.bundle->programs) {
    const ProgramRecord& recorded = *source.bundle->programs;
    scenario.directory = recorded.directory;
    if (!scenario.applications.empty() && recorded.time != "real") scenario.run.date = recorded.date;
    if (recorded.time == "real" || (recorded.time == "virtual" && scenario.run.time == "real"))
      scenario.run.time = recorded.time;
  }
  // Server programs with absolute paths need no directory.
  if (!scenario.applications.empty() || !directory.empty()) {
    const std::string wanted = directory.empty() ? scenario.directory : directory;
    std::error_code error;
    scenario.directory = std::filesystem::canonical(wanted, error).string();
    if (!std::filesystem::is_directory(scenario.directory, error)) {
      return std::unexpected(fmt::format("the programs' directory \"{}\" does not exist; name it with --directory", wanted));
    }
  }
  if (source.bundle) announce_commands(scenario);
  if (auto usable = check_replayed_servers(source, !target.empty()); !usable) return usable;
  return apply_time_option(scenario, time);
}

TraceCheck check_program_replay(const Bundle& bundle, const BuildInfo& current, const std::string& trace,
                                const ProgramRecord& replayed) {
  constexpr std::size_t named_max = 8;
  SQUALL_ASSERT(!trace.empty() && !bundle.trace.empty(), "only finished runs are compared");
  const ProgramRecord recorded = bundle.programs.value_or(ProgramRecord{});
  const bool is_same = trace == bundle.trace && replayed.check == recorded.check &&
                       (recorded.output_hash.empty() || replayed.output_hash == recorded.output_hash);
  TraceCheck check{is_same ? "matches" : "differs", "trace hash matches the bundle: this is the same run"};
  if (!is_same) {
    check.message = recorded.check.empty()             ? "this run differs from the bundle's"
                    : recorded.check == replayed.check ? recorded.check + " still fails, in a different run"
                                                       : "the bundle's failure (" + recorded.check + ") did not occur";
  }
  const std::string of_logging = server_log_verdict(recorded, replayed, trace == bundle.trace);
  if (!of_logging.empty()) check.message = of_logging;
  check.changed = changed_platform(recorded, replayed);
  std::ranges::move(changed_inputs(recorded, replayed), std::back_inserter(check.changed));
  std::vector<std::string> names = check.changed;
  if (names.size() > named_max) {
    names.resize(named_max);
    names.push_back(fmt::format("and {} more", check.changed.size() - named_max));
  }
  if (!names.empty()) {
    check.message += fmt::format("; changed since then: {}", fmt::join(names, ", "));
  } else if (!is_same && (of_logging.empty() || bundle.build != current)) {
    check.message += "; " + why_replay_differs(recorded, replayed, bundle.build == current);
  }
  return check;
}

scenarios::Scenario relocated(scenarios::Scenario scenario, const std::string& file) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path base = file.empty() ? fs::path{} : fs::weakly_canonical(fs::absolute(file, error).parent_path(), error);
  const auto relocate = [&](std::string& path) {
    if (path.starts_with('/') || path.starts_with("${") || path == scenarios::mount_of_image) return;
    const fs::path whole = fs::weakly_canonical(fs::path{scenario.directory} / path, error);
    path = (base.empty() ? whole : whole.lexically_proximate(base)).string();
  };
  for (scenarios::ApplicationSpec& application : scenario.applications) {
    relocate(application.image.empty() ? application.directory : application.image);
    for (auto& [target, source] : application.mounts) relocate(source);
  }
  return scenarios::with_absolute_programs(std::move(scenario));
}

}  // namespace squall::tools
