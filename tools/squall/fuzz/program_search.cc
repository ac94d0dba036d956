#include "tools/squall/fuzz/program_search.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/squall/host/cpu_time.h"
#include "tools/squall/sweep/differential.h"

namespace squall::tools {

ProgramScenarios::ProgramScenarios(const scenarios::TargetChoice& target, const scenarios::TargetChoice& baseline,
                                   generator::Recipe recipe)
    : target_{target},
      generator_{[target, baseline](const scenarios::Scenario& scenario) {
                   auto checked = check_target(target, scenario, scenario.run.first_seed);
                   return checked ? check_target(baseline, scenario, scenario.run.first_seed) : checked;
                 },
                 target.program.starts_with("kafka") || baseline.program.starts_with("kafka")},
      recipe_{std::move(recipe)} {}

std::expected<ProgramScenarios, std::string> ProgramScenarios::create(const FuzzArguments& arguments,
                                                                      generator::Recipe recipe) {
  const SweepArguments& sweep = arguments.sweep;
  const auto target = scenarios::parse_target(sweep.target, sweep.keep);
  if (!target) return std::unexpected(target.error());
  if (const auto baseline = check_baseline(sweep, {}); !baseline) return std::unexpected(baseline.error());
  if (target->is_real())
    return std::unexpected("fuzz needs runs that can be replayed; use --target squall-sim or kafka-sim:PATH");
  if (target->program.empty()) return std::unexpected("--keep needs --target squall-sim or --target kafka-sim:PATH");
  if (!arguments.corpus.empty() || !arguments.save_corpus.empty())
    return std::unexpected("--corpus and --save-corpus need the simulator, which observes coverage probes");
  if (const auto& names = generator::program_feature_names; std::ranges::count(names, arguments.focus) == 0)
    return std::unexpected(
        fmt::format("--focus {} needs the simulator; with --target, use one of {}", arguments.focus, fmt::join(names, ", ")));
  if (!sweep.against.empty()) recipe.omitted.emplace_back("episodes");  // the two sides could end after different ones
  ProgramScenarios created{*target, *scenarios::parse_target(sweep.against), std::move(recipe)};
  if (arguments.focus == "zookeeper" && !created.generator_.has_zookeeper())
    return std::unexpected("--focus zookeeper needs a target with ZooKeeper mode; use Kafka 3.9 or squall-sim");
  return created;
}

std::expected<generator::GeneratedScenario, std::string> ProgramScenarios::generate(std::uint64_t seed,
                                                                                    std::chrono::duration<double> time_left) {
  constexpr double episodes_max = 30;
  // The CPU time of a costly episode on Kafka. The start and the end of a run cost about as much as two.
  constexpr std::chrono::seconds episode_cost{18};
  const bool has_episodes = std::ranges::count(recipe_.omitted, "episodes") == 0;
  const auto episodes = static_cast<std::int64_t>(std::clamp((time_left / episode_cost) - 2, 1.0, episodes_max));
  recipe_.seed = recipe_.run_seed = seed;
  auto generated = generator_.generate(recipe_, has_episodes ? episodes : 0);
  if (!generated)
    return std::unexpected(fmt::format("the target rejects the scenario of seed {}: {}", seed, generated.error()));
  return generated;
}

std::expected<std::optional<PlannedRun>, std::string> ProgramSearch::next(const CoverageCounts& /*counts*/) {
  if (seeds_used_ == seeds_.count) return std::nullopt;
  const std::uint64_t seed = seeds_.at(seeds_used_++);
  std::chrono::duration<double> left = std::chrono::days{1};
  if (settings_.budget) left = *settings_.budget - (std::chrono::steady_clock::now() - begun_);
  if (settings_.cpu_budget)
    left = std::min(left, (*settings_.cpu_budget - cpu_time_with_children()) / static_cast<double>(settings_.jobs));
  const auto generated = source_.generate(seed, left);
  if (!generated) return std::unexpected(generated.error());
  auto scenario = scenarios::parse_scenario(generated->text, generated->name, generated->name);
  if (!scenario)
    return std::unexpected(
        fmt::format("internal error: the scenario of seed {} is invalid: {}", seed, scenario.error().to_string()));
  const std::vector<std::string> names = generator::scenario_names();
  return PlannedRun{
      .scenario = static_cast<std::size_t>(std::ranges::find(names, generated->name) - names.begin()),
      .seed = seed,
      .generated = std::make_shared<const scenarios::Scenario>(source_.target().applied_to(std::move(*scenario)))};
}

}  // namespace squall::tools
