#include "tools/squall/sweep/sweep.h"

#include <fmt/format.h>

#include "core/base/text.h"
#include "sim/scenario/language/date.h"
#include "sim/serve/whole_file.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/host/memory_limit.h"
#include "tools/squall/sweep/differential.h"
#include "tools/squall/sweep/limit_search.h"
#include "tools/squall/sweep/scenario_runs.h"
#include "tools/squall/sweep/sweep_loop.h"
#include "tools/squall/sweep/sweep_programs.h"
#include "tools/squall/sweep/sweep_variants.h"

namespace squall::tools {
namespace {

// The identity leaves out paths, which may differ between the machines that run the shards.
void describe_sweep(const SweepArguments& arguments, SweepSettings& settings) {
  for (const SweepScenario& one : settings.scenarios) {
    settings.identity += fmt::format("{} {} {}\n", one.scenario.digest, one.seeds.first, one.seeds.last);
  }
  std::string& description = settings.description;
  description = arguments.scenarios.empty() ? "all shipped scenarios" : arguments.scenarios.front();
  if (arguments.scenarios.size() > 1) description += fmt::format(" and {} more", arguments.scenarios.size() - 1);
  if (!arguments.vary.empty()) description += fmt::format(", {} variants", settings.scenarios.size());
  if (!arguments.seeds.empty()) description += ", seeds " + arguments.seeds;
}

// Which faults a run has may depend on its seed. A later seed that the target cannot run ends with an error.
constexpr std::uint64_t seeds_checked_for_target = 16;

std::expected<void, std::string> check_seeds_on(const scenarios::TargetChoice& target, const SweepScenario& one) {
  for (std::uint64_t nth = 0; nth < seeds_checked_for_target && nth <= one.seeds.last - one.seeds.first; ++nth) {
    const auto possible = scenarios::check_target(target, one.scenario, one.seeds.first + nth);
    if (!possible) return std::unexpected(possible.error().to_string());
  }
  return {};
}

std::expected<void, std::string> choose_target(const SweepArguments& arguments, const scenarios::TargetChoice& target,
                                               SweepSettings& settings) {
  if (!target.is_real()) {
    for (const SweepScenario& one : settings.scenarios) {
      if (auto possible = check_seeds_on(target, one); !possible) return possible;
      if (auto fits = check_run_fits(one.scenario, one.seeds.first); !fits) return fits;
    }
    return prepare_server_programs(arguments, settings);
  }
  if (settings.verify > 0)
    return std::unexpected("--verify needs the simulator, because a run on real processes cannot be replayed");
  if (arguments.explore || settings.reach > 0) {
    return std::unexpected(
        fmt::format("{} needs the simulator, which observes coverage probes", arguments.explore ? "--explore" : "--reach"));
  }
  for (const SweepScenario& one : settings.scenarios) {
    if (auto possible = check_seeds_on(target, one); !possible) return possible;
  }
  settings.real_target = target.label();
  settings.identity += settings.real_target;
  settings.description += ", on " + settings.real_target;
  if (arguments.jobs == 0) settings.jobs = 1;  // parallel clusters would disturb each other's timing
  return {};
}

std::expected<void, std::string> prepare_swept_programs(const SweepArguments& arguments, SweepSettings& settings) {
  for (SweepScenario& one : settings.scenarios) {
    if (one.scenario.applications.empty()) continue;
    settings.has_programs = true;
    if (!arguments.time.empty()) one.scenario.run.time = arguments.time;
    if (!arguments.date.empty()) one.scenario.run.date = scenarios::parse_run_date(arguments.date);
    if (arguments.explore) {
      return std::unexpected(fmt::format("--explore cannot fork the applications of {}; sweep without it, or use `squall test`",
                                         one.scenario.name));
    }
  }
  if (!arguments.date.empty() && !settings.has_programs)
    return std::unexpected("--date needs a scenario with an [[application]]; otherwise set run.date");
  if (!arguments.time.empty() && !settings.has_programs)
    return std::unexpected("--time needs a scenario with an [[application]]");
  return {};
}

std::expected<SweepSettings, std::string> settings_of(const SweepArguments& arguments) {
  std::optional<scenarios::SeedRange> seeds;
  if (!arguments.seeds.empty()) {
    seeds = scenarios::parse_seed_range(arguments.seeds);
    if (!seeds) return std::unexpected(fmt::format("--seeds: \"{}\" is not a range such as 1..200", arguments.seeds));
  }
  const auto target = scenarios::parse_target(arguments.target, arguments.keep);
  if (!target) return std::unexpected(target.error());
  // Both sides of --against run the same text, so it needs Kafka's settings if either is Kafka.
  auto found = sweep_scenarios(arguments.scenarios, seeds,
                               arguments.against.starts_with("kafka-sim:") ? arguments.against : arguments.target);
  if (!found) return std::unexpected(found.error());
  if (auto baseline = check_baseline(arguments, *found); !baseline) return std::unexpected(baseline.error());
  if (!arguments.vary.empty()) found = sweep_variants(*found, arguments.vary, seeds, target->program);
  if (!found) return std::unexpected(found.error());
  for (SweepScenario& one : *found) {
    one.scenario = target->applied_to(std::move(one.scenario));
    if (auto fits = scenarios::check_target_options(*target, arguments.target, one.scenario); !fits)
      return std::unexpected(fits.error());
  }
  auto settings = common_sweep_settings(arguments);
  if (!settings) return settings;
  settings->scenarios = std::move(*found);
  describe_sweep(arguments, *settings);
  if (auto prepared = prepare_swept_programs(arguments, *settings); !prepared) return std::unexpected(prepared.error());
  if (auto chosen = choose_target(arguments, *target, *settings); !chosen) return std::unexpected(chosen.error());
  return settings;
}

}  // namespace

int sweep_command(const SweepArguments& arguments) {
  const auto reject = [&](const std::string& why) { return complain(printable(why), arguments.json, exit_usage); };
  if (!arguments.limit.empty()) return limit_command(arguments);
  const auto settings = settings_of(arguments);
  if (!settings) return reject(settings.error());
  for (const SweepScenario& one : settings->scenarios) {
    if (would_overwrite(arguments.junit, one.scenario.file)) return reject("--junit names one of the scenarios");
    for (const std::string& output : {arguments.junit, arguments.results}) {
      const auto is_output = [&](const std::string& file) { return would_overwrite(output, file); };
      if (is_output(one.scenario.properties_file) || std::ranges::any_of(one.scenario.client_files, is_output))
        return reject(output + " is a scenario's properties file; name another file");
    }
  }
  // Variants are compared on the same seeds, so none may run ahead.
  const bool shares_time = settings->has_budget() && arguments.vary.empty();
  ScenarioRuns runs{settings->scenarios, settings->shard,
                    !shares_time        ? RunOrder::by_seed
                    : arguments.explore ? RunOrder::by_yield
                                        : RunOrder::equal_time};
  return run_sweep(arguments, *settings, runs);
}

}  // namespace squall::tools
