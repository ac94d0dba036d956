#include "harness/sweep/sweep.h"

#include <fmt/format.h>

#include "base/text.h"
#include "harness/host/exit_codes.h"
#include "harness/host/whole_file.h"
#include "harness/sweep/scenario_runs.h"
#include "harness/sweep/sweep_loop.h"
#include "harness/sweep/sweep_variants.h"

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

std::expected<SweepSettings, std::string> settings_of(const SweepArguments& arguments) {
  std::optional<scenarios::SeedRange> seeds;
  if (!arguments.seeds.empty()) {
    seeds = scenarios::parse_seed_range(arguments.seeds);
    if (!seeds) return std::unexpected(fmt::format("--seeds: \"{}\" is not a range such as 1..200", arguments.seeds));
  }
  auto found = sweep_scenarios(arguments.scenarios, seeds);
  if (found && !arguments.vary.empty()) found = sweep_variants(*found, arguments.vary, seeds);
  if (!found) return std::unexpected(found.error());
  auto settings = common_sweep_settings(arguments);
  if (!settings) return settings;
  settings->scenarios = std::move(*found);
  describe_sweep(arguments, *settings);
  return settings;
}

}  // namespace

int sweep_command(const SweepArguments& arguments) {
  const auto reject = [&](const std::string& why) { return complain(printable(why), arguments.json, exit_usage); };
  const auto settings = settings_of(arguments);
  if (!settings) return reject(settings.error());
  for (const SweepScenario& one : settings->scenarios) {
    if (would_overwrite(arguments.junit, one.scenario.file)) return reject("--junit names one of the scenarios");
    for (const std::string& output : {arguments.junit, arguments.results}) {
      if (would_overwrite(output, one.scenario.properties_file))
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
