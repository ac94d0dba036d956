#include "tools/squall/fuzz/cluster_runs.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/runner/generator/generator.h"
#include "sim/search/feedback/corpus_file.h"

namespace squall::tools {
namespace {

// Until then nearly every state looks rare.
constexpr std::uint64_t warm_up_runs = 100;
// By origin.
constexpr std::array<std::uint64_t, 3> time_shares{1, 8, 1};

}  // namespace

ClusterRuns::ClusterRuns(ClusterSearch search)
    : search_{std::move(search)},
      names_{generator::scenario_names()},
      random_{Random{search_.seeds.first}.fork("mutations")},
      is_measured_(search_.corpus.size()) {}

ClusterRuns::Origin ClusterRuns::next_origin() {
  const bool has_stored = entries_used_ < search_.corpus.size();
  const bool mutates = search_.mutates && !has_stored && measured_runs_ >= warm_up_runs && found_.can_mutate();
  Origin next = fresh;
  for (const auto& [origin, is_ready] : {std::pair{stored, has_stored}, {mutated, mutates}}) {
    if (!is_ready) cost_per_share_[origin] = cost_per_share_[fresh];  // it saves up no time
    if (cost_per_share_[origin] < cost_per_share_[next]) next = origin;
  }
  return next;
}

generator::Recipe ClusterRuns::next_recipe(Origin origin, const CoverageCounts& counts) {
  switch (origin) {
    case stored: return search_.corpus[entries_used_++];
    case mutated: return found_.mutation(counts, random_);
    case fresh: break;
  }
  const std::uint64_t seed = search_.seeds.at(seeds_used_++);
  return {.seed = seed, .run_seed = seed, .required = search_.divides_time ? feature_time_.next(counts) : search_.focus};
}

std::expected<std::optional<PlannedRun>, std::string> ClusterRuns::next(const CoverageCounts& counts) {
  if (seeds_used_ == search_.seeds.count) return std::nullopt;
  const Origin origin = next_origin();
  Running run{origin, entries_used_, next_recipe(origin, counts)};
  run.recipe.omitted = search_.omitted;
  const generator::GeneratedScenario generated = generator::generate(run.recipe);
  auto scenario = scenarios::parse_scenario(generated.text, generated.name, generated.name);
  if (!scenario) {
    return std::unexpected(fmt::format("internal error: a generated scenario is invalid: {}; its recipe: {}",
                                       scenario.error().to_string(), corpus_text({run.recipe})));
  }
  PlannedRun planned{.scenario = static_cast<std::size_t>(std::ranges::find(names_, generated.name) - names_.begin()),
                     .seed = run.recipe.run_seed,
                     .generated = std::make_shared<const scenarios::Scenario>(std::move(*scenario)),
                     .ticket = ++tickets_};
  running_.emplace(planned.ticket, std::move(run));
  return planned;
}

void ClusterRuns::ended(const PlannedRun& run, const RunFeedback& feedback) {
  const Running ended = std::move(running_.extract(run.ticket).mapped());
  const bool was_run = feedback.wall.count() > 0;
  const std::uint64_t cost = feedback.coverage.cost();
  // The first stored runs find the most. After them, new seeds get twice the time of mutations, which stay close to their
  // parents.
  const bool is_doubled = ended.origin == fresh && search_.mutates && measured_runs_ >= warm_up_runs;
  const std::uint64_t share = time_shares[ended.origin] * (is_doubled ? 2 : 1);
  // A derived run that was in the database must not be free, or there would be no end of them.
  if (was_run || ended.origin != fresh) cost_per_share_[ended.origin] += cost / share;
  if (ended.origin == fresh && search_.divides_time) feature_time_.ended(ended.recipe.required, cost);
  // Runs derived from a failing one would find the same failure.
  if (!feedback.passed) return;
  ++measured_runs_;
  if (ended.origin == stored) is_measured_[ended.entry] = true;
  found_.add(ended.recipe, feedback.new_items, cost);
  if (search_.distiller != nullptr) search_.distiller->add(ended.recipe, feedback.coverage);
}

std::optional<std::uint64_t> ClusterRuns::total() const {
  return search_.has_budget ? std::nullopt : std::optional{search_.seeds.count};
}

std::vector<generator::Recipe> ClusterRuns::unmeasured_corpus() const {
  std::vector<generator::Recipe> recipes;
  for (std::size_t entry = 0; entry < is_measured_.size(); ++entry) {
    if (!is_measured_[entry]) recipes.push_back(search_.corpus[entry]);
  }
  return recipes;
}

}  // namespace squall::tools
