#include "tools/squall/fuzz/fuzz.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/text.h"
#include "harness/runner/generator/generator.h"
#include "tools/squall/fuzz/generated_runs.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/sweep/sweep_loop.h"

namespace squall::tools {
namespace {

constexpr std::uint64_t last_fuzz_seed = INT64_MAX;  // a scenario file cannot name a greater one

// One empty scenario per name. It lists the generator's fault actions, so that the report can name those without an effect.
std::vector<SweepScenario> generated_scenario_groups() {
  scenarios::SwarmSpec actions;
  for (const std::string_view name : generator::sampled_action_names())
    actions.kinds.push_back(scenarios::fault_named(name)->kind);
  std::vector<SweepScenario> groups;
  for (std::string& name : generator::scenario_names()) {
    scenarios::Scenario& scenario = groups.emplace_back().scenario;
    scenario.name = std::move(name);
    scenario.swarm = actions;
  }
  return groups;
}

std::expected<scenarios::SeedRange, std::string> fuzz_seeds(const std::string& text, bool has_budget) {
  const bool open = text.empty() || text.ends_with("..");
  if (open && !has_budget) return std::unexpected("fuzz needs a limit; add --budget 10m, or a range such as --seeds 1..1000");
  const auto range =
      scenarios::parse_seed_range(fmt::format("{}{}", text.empty() ? "1.." : text, open ? std::to_string(last_fuzz_seed) : ""));
  if (!range || range->last > last_fuzz_seed) {
    return std::unexpected(
        fmt::format("--seeds: \"{}\" is not a range such as 1..200 or 5000.., with seeds up to {}", text, last_fuzz_seed));
  }
  return *range;
}

}  // namespace

int fuzz_command(const FuzzArguments& arguments) {
  const SweepArguments& sweep = arguments.sweep;
  const auto reject = [&](const std::string& why) { return complain(printable(why), sweep.json, exit_usage); };
  const auto& names = generator::required_feature_names;
  const auto* const focus = std::ranges::find(names, arguments.focus);
  if (focus == names.end()) {
    return reject(fmt::format("--focus: \"{}\" is not one of {}", arguments.focus, fmt::join(names, ", ")));
  }
  const std::string_view required = *focus;
  if (arguments.show) {
    if (*arguments.show > last_fuzz_seed) return reject(fmt::format("--show: seeds go up to {}", last_fuzz_seed));
    fmt::print("{}", generator::generate({.seed = *arguments.show, .run_seed = *arguments.show, .required = required}).text);
    return exit_held;
  }
  auto settings = common_sweep_settings(sweep);
  if (!settings) return reject(settings.error());
  const auto seeds = fuzz_seeds(sweep.seeds, settings->has_budget());
  if (!seeds) return reject(seeds.error());
  std::error_code ignored;
  if (std::filesystem::exists(sweep.out, ignored) && !std::filesystem::is_directory(sweep.out, ignored)) {
    return reject(fmt::format("--out: {} is not a directory; name another one", sweep.out));
  }
  const bool feedback = settings->has_budget() && !arguments.no_feedback;
  settings->scenarios = generated_scenario_groups();
  settings->generated = true;
  settings->identity = fmt::format("fuzz {} {} {}", seeds->first, seeds->last, feedback);
  settings->description = "generated scenarios, seeds " + (sweep.seeds.empty() ? "1.." : sweep.seeds);
  if (required != "all") {
    settings->identity += " " + arguments.focus;
    settings->description += ", focus " + arguments.focus;
  }
  GeneratedRuns runs{required, *seeds, settings->shard, feedback, settings->has_budget()};
  return run_sweep(sweep, *settings, runs);
}

}  // namespace squall::tools
