#include "tools/squall/fuzz/program_search.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "sim/targets/launch/kafka_download.h"
#include "sim/targets/launch/launcher.h"
#include "tools/squall/host/cpu_time.h"
#include "tools/squall/sweep/differential.h"

namespace squall::tools {
namespace {

// A scenario must suit the older side. Only a release that Maven has fetched leads to downloads of others.
generator::KafkaRelease kafka_release_of(const scenarios::TargetChoice& target, const scenarios::TargetChoice& baseline) {
  constexpr std::string_view kind = "kafka:";
  generator::KafkaRelease release;
  for (const std::string& program : {target.program, baseline.program}) {
    if (!program.starts_with(kind)) continue;
    const std::string name = scenarios::find_launcher(program).value()->newest_release();
    if (release.name.empty() || name < release.name) release.name = name;
  }
  if (target.program.starts_with(kind) && scenarios::is_kafka_version(target.program.substr(kind.size())))
    release.program = target.program;
  return release;
}

}  // namespace

ProgramScenarios::ProgramScenarios(const scenarios::TargetChoice& target, const scenarios::TargetChoice& baseline,
                                   generator::Recipe recipe)
    : target_{target},
      generator_{[target, baseline](const scenarios::Scenario& scenario) {
                   auto checked = check_target(target, scenario, scenario.run.first_seed);
                   return checked ? check_target(baseline, scenario, scenario.run.first_seed) : checked;
                 },
                 kafka_release_of(target, baseline)},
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
  // The two sides could end after different episodes, and an upgrade names its programs.
  if (!sweep.against.empty()) recipe.omitted.insert(recipe.omitted.end(), {"episodes", "upgrade", "levels"});
  ProgramScenarios created{*target, *scenarios::parse_target(sweep.against), std::move(recipe)};
  if (arguments.focus == "all" && kafka_release_of(*target, *scenarios::parse_target(sweep.against)).has_upgrades()) {
    for (const std::string_view feature : {"tiered", "upgrade"}) {
      if (std::ranges::count(created.recipe_.omitted, feature) == 0 && sweep.against.empty() &&
          !created.generator_.supports(feature))
        fmt::print(stderr, "squall: warning: the search leaves out --focus {}, because Maven could not download its jars\n",
                   feature);
    }
  }
  if (created.generator_.supports(arguments.focus) && (arguments.focus != "upgrade" || sweep.against.empty())) return created;
  const std::map<std::string_view, std::string_view> needs{
      {"zookeeper", "a target with ZooKeeper mode; use Kafka 3.9 or squall-sim"},
      {"tiered", "the simulator, or Kafka 3.6 or later and Maven"},
      {"share", "a target with share groups; use Kafka 4.1 or later, or squall-sim"},
      {"upgrade", "Kafka 3.6 or later by its version, such as --target kafka-sim:4.4.0, Maven, and no --against"}};
  return std::unexpected(fmt::format("--focus {} needs {}", arguments.focus, needs.at(arguments.focus)));
}

std::vector<std::string_view> ProgramScenarios::features() {
  std::vector<std::string_view> names;
  for (const std::string_view name : generator::program_feature_names) {
    if (name != "all" && generator_.draws_unasked(name, recipe_)) names.push_back(name);
  }
  return names;
}

std::expected<generator::GeneratedScenario, std::string> ProgramScenarios::generate(std::uint64_t seed,
                                                                                    std::chrono::duration<double> time_left,
                                                                                    std::string_view feature) {
  // Shorter runs give the feedback more to choose from.
  const double episodes_max = feature.empty() ? 30 : 8;
  // The CPU time of a costly episode on Kafka. The start and the end of a run cost about as much as two.
  constexpr std::chrono::seconds episode_cost{18};
  const bool has_episodes = std::ranges::count(recipe_.omitted, "episodes") == 0;
  const auto episodes = static_cast<std::int64_t>(std::clamp((time_left / episode_cost) - 2, 1.0, episodes_max));
  generator::Recipe recipe = recipe_;
  recipe.seed = recipe.run_seed = seed;
  if (!feature.empty()) recipe.required = feature;
  auto generated = generator_.generate(recipe, has_episodes ? episodes : 0);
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
  const std::size_t feature = feature_time_ ? feature_time_->next() : 0;
  const auto generated = source_.generate(seed, left - reserved_, feature_time_ ? feature_time_->feature(feature) : "");
  if (!generated) return std::unexpected(generated.error());
  auto scenario = scenarios::parse_scenario(generated->text, generated->name, generated->name);
  if (!scenario)
    return std::unexpected(
        fmt::format("internal error: the scenario of seed {} is invalid: {}", seed, scenario.error().to_string()));
  const std::vector<std::string> names = generator::scenario_names();
  return PlannedRun{.scenario = static_cast<std::size_t>(std::ranges::find(names, generated->name) - names.begin()),
                    .seed = seed,
                    .generated = std::make_shared<const scenarios::Scenario>(source_.target().applied_to(std::move(*scenario))),
                    .ticket = feature};
}

void ProgramSearch::ended(const PlannedRun& run, const RunFeedback& feedback) {
  reserved_ = std::max(reserved_, feedback.reserved);
  if (feature_time_) feature_time_->ended(run.ticket, feedback.wall, feedback.new_items.size());
}

}  // namespace squall::tools
