#include "tools/squall/fuzz/fuzz.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "harness/runner/component_scenario.h"
#include "harness/runner/generator/generator.h"
#include "harness/scenario/language/print.h"
#include "harness/search/feedback/corpus.h"
#include "tools/squall/fuzz/component_runs.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/sweep/run_source.h"
#include "tools/squall/sweep/sweep_jobs.h"
#include "tools/squall/sweep/sweep_loop.h"

namespace squall::tools {
namespace {

constexpr std::uint64_t warm_up_runs = 300;

// The runs of `squall fuzz`: one generated scenario per seed and, with feedback, mutations of those that covered something new.
class GeneratedRuns final : public RunSource {
 public:
  // Without a budget, the sweep is expected to run all seeds.
  GeneratedRuns(std::string_view required, ShardSeeds seeds, bool feedback, bool has_budget)
      : names_{generator::scenario_names()},
        required_{required},
        seeds_{seeds},
        feedback_{feedback},
        has_budget_{has_budget},
        random_{Random{seeds.first}.fork("mutations")} {}

  [[nodiscard]] std::expected<std::optional<PlannedRun>, std::string> next(const CoverageCounts& counts) override {
    if (seeds_used_ == seeds_.count) return std::nullopt;
    const std::uint64_t seed = seeds_.at(seeds_used_);
    Running run{.recipe = {.seed = seed, .run_seed = seed, .required = required_}, .mutated = prefers_mutation()};
    if (run.mutated) {
      run.recipe = corpus_.derive(counts, random_);
    } else {
      ++seeds_used_;
    }
    const generator::GeneratedScenario generated = generator::generate(run.recipe);
    auto scenario = scenarios::parse_scenario(generated.text, generated.name, generated.name);
    if (!scenario) {
      return std::unexpected(fmt::format("internal error: the scenario {} seed {} is invalid: {}",
                                         run.mutated ? "derived from" : "of", run.recipe.seed, scenario.error().to_string()));
    }
    PlannedRun planned{.scenario = static_cast<std::size_t>(std::ranges::find(names_, generated.name) - names_.begin()),
                       .seed = run.recipe.run_seed,
                       .generated = std::make_shared<const scenarios::Scenario>(std::move(*scenario)),
                       .ticket = ++tickets_};
    running_.emplace(planned.ticket, std::move(run));
    return planned;
  }

  void ended(const PlannedRun& run, const RunFeedback& feedback) override {
    Running ended = std::move(running_.extract(run.ticket).mapped());
    if (!feedback_) return;
    if (ended.mutated) {
      // A mutation that was already in the database must not be free, or there would be no end of them.
      mutated_steps_ += std::max<std::uint64_t>(feedback.steps, 1000);
    } else if (feedback.steps > 0 && ++fresh_runs_ >= warm_up_runs) {
      fresh_steps_ += feedback.steps;
    }
    // Mutations of a failing run would find the same failure.
    if (feedback.passed && !feedback.new_items.empty())
      corpus_.add(std::move(ended.recipe), feedback.new_items, feedback.steps);
  }

  [[nodiscard]] std::optional<std::uint64_t> total() const override {
    return has_budget_ ? std::nullopt : std::optional{seeds_.count};
  }

 private:
  struct Running {
    generator::Recipe recipe;
    bool mutated = false;
  };

  // Fresh scenarios come first, while nearly every one covers something new. They always keep half of the time, because a
  // mutation stays close to its parent.
  [[nodiscard]] bool prefers_mutation() const { return feedback_ && !corpus_.empty() && mutated_steps_ < fresh_steps_; }

  std::vector<std::string> names_;
  std::string_view required_;
  ShardSeeds seeds_;
  std::uint64_t seeds_used_ = 0;
  bool feedback_;
  bool has_budget_;
  Random random_;
  Corpus corpus_;
  std::map<std::uint64_t, Running> running_;  // by ticket
  std::uint64_t tickets_ = 0;
  std::uint64_t fresh_runs_ = 0;  // that ended
  std::uint64_t fresh_steps_ = 0;
  std::uint64_t mutated_steps_ = 0;
};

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

// Empty if the focus is on clusters.
std::vector<components::ListedComponent> components_in_focus(const std::string& focus) {
  std::vector<components::ListedComponent> chosen;
  for (const components::ListedComponent& one : components::all_components()) {
    if (focus == "components" || focus == fmt::format("component:{}", one.component->name)) chosen.push_back(one);
  }
  return chosen;
}

std::string component_scenario_text(const components::Component& component, std::uint64_t seed) {
  return print_scenario(
      with_sequence(scenarios::generated_component_scenario(component.name, seed).value(), generate_sequence(component, seed)));
}

}  // namespace

int fuzz_command(const FuzzArguments& arguments) {
  const SweepArguments& sweep = arguments.sweep;
  const auto reject = [&](const std::string& why) { return complain(printable(why), sweep.json, exit_usage); };
  const auto& names = generator::required_feature_names;
  const std::string_view required = arguments.focus;
  const auto focused = components_in_focus(arguments.focus);
  if (focused.empty() && std::ranges::count(names, required) == 0) {
    return reject(fmt::format("--focus: \"{}\" is not one of {}, components, or component:NAME (see `squall list components`)",
                              required, fmt::join(names, ", ")));
  }
  if (!focused.empty() && arguments.no_components) return reject("--no-components leaves nothing in this --focus; remove one");
  if (arguments.show) {
    if (*arguments.show > last_fuzz_seed) return reject(fmt::format("--show: seeds go up to {}", last_fuzz_seed));
    if (focused.size() > 1) return reject("--show prints one scenario; use --focus component:NAME");
    fmt::print("{}",
               !focused.empty()
                   ? component_scenario_text(*focused.front().component, *arguments.show)
                   : generator::generate({.seed = *arguments.show, .run_seed = *arguments.show, .required = required}).text);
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
  if (focused.empty()) settings->scenarios = generated_scenario_groups();
  settings->generated = true;
  settings->identity = fmt::format("fuzz {} {} {}", seeds->first, seeds->last, feedback);
  settings->description = "generated scenarios, seeds " + (sweep.seeds.empty() ? "1.." : sweep.seeds);
  if (required != "all") {
    settings->identity += " " + arguments.focus;
    settings->description += ", focus " + arguments.focus;
  }
  const ShardSeeds own_seeds{*seeds, settings->shard};
  GeneratedRuns clusters{required, own_seeds, feedback, settings->has_budget()};
  const bool is_mixed = required == "all" && settings->has_budget() && !arguments.no_components;
  ComponentRuns runs{is_mixed ? components::all_components() : std::span{focused}, own_seeds, settings->has_budget(),
                     focused.empty() ? &clusters : nullptr, settings->scenarios};
  return run_sweep(sweep, *settings, runs);
}

}  // namespace squall::tools
