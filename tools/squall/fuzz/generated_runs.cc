#include "tools/squall/fuzz/generated_runs.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "harness/runner/generator/generator.h"

namespace squall::tools {
namespace {

constexpr std::uint64_t warm_up_runs = 300;

}  // namespace

GeneratedRuns::GeneratedRuns(std::string_view required, scenarios::SeedRange seeds, Shard shard, bool feedback, bool has_budget)
    : names_{generator::scenario_names()},
      required_{required},
      next_seed_{seeds.first + (shard.index - 1)},
      stride_{shard.count},
      feedback_{feedback},
      has_budget_{has_budget},
      random_{Random{next_seed_}.fork("mutations")} {
  if (const std::uint64_t span = seeds.last - seeds.first; span >= shard.index - 1) {
    seeds_total_ = (span - (shard.index - 1)) / stride_ + 1;
  }
}

std::optional<std::uint64_t> GeneratedRuns::total() const { return has_budget_ ? std::nullopt : std::optional{seeds_total_}; }

// Fresh scenarios come first, while nearly every one covers something new. They always keep half of the time, because a
// mutation stays close to its parent.
bool GeneratedRuns::prefers_mutation() const { return feedback_ && !corpus_.empty() && mutated_steps_ < fresh_steps_; }

std::expected<std::optional<PlannedRun>, std::string> GeneratedRuns::next(const CoverageCounts& counts) {
  if (seeds_used_ == seeds_total_) return std::nullopt;
  Running run{.recipe = {.seed = next_seed_, .run_seed = next_seed_, .required = required_}, .mutated = prefers_mutation()};
  if (run.mutated) {
    run.recipe = corpus_.derive(counts, random_);
  } else {
    ++seeds_used_;
    next_seed_ += stride_;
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

void GeneratedRuns::ended(const PlannedRun& run, const RunFeedback& feedback) {
  Running ended = std::move(running_.extract(run.ticket).mapped());
  if (!feedback_) return;
  if (ended.mutated) {
    // A mutation that was already in the database must not be free, or there would be no end of them.
    mutated_steps_ += std::max<std::uint64_t>(feedback.steps, 1000);
  } else if (feedback.steps > 0 && ++fresh_runs_ >= warm_up_runs) {
    fresh_steps_ += feedback.steps;
  }
  // Mutations of a failing run would find the same failure.
  if (feedback.passed && !feedback.new_items.empty()) corpus_.add(std::move(ended.recipe), feedback.new_items, feedback.steps);
}

}  // namespace squall::tools
