#include "tools/squall/fuzz/component_runs.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "sim/runner/component_scenario.h"

namespace squall::tools {
namespace {

// Components find most of what they can find early. They get half of about the first two minutes, and then a quarter.
std::uint64_t component_steps_allowed(std::uint64_t cluster_steps) {
  constexpr std::uint64_t early_steps_max = 10'000'000;
  const std::uint64_t early = std::min(cluster_steps, early_steps_max);
  return early + ((cluster_steps - early) / 3);
}

}  // namespace

ShardSeeds::ShardSeeds(scenarios::SeedRange range, Shard shard)
    : first{range.first + (shard.index - 1)},
      stride{shard.count},
      count{range.last - range.first < shard.index - 1 ? 0 : ((range.last - first) / stride) + 1} {}

ComponentRuns::ComponentRuns(std::span<const components::ListedComponent> chosen, ShardSeeds seeds, bool has_budget,
                             RunSource* clusters, std::vector<SweepScenario>& groups)
    : seeds_{seeds}, has_budget_{has_budget}, clusters_{clusters}, first_group_{groups.size()} {
  for (const components::ListedComponent& listed : chosen) {
    searches_.push_back({listed});
    groups.emplace_back().scenario.name = fmt::format("{}{}", scenarios::generated_component_prefix, listed.component->name);
  }
}

std::expected<std::optional<PlannedRun>, std::string> ComponentRuns::next(const CoverageCounts& counts) {
  const auto search = std::ranges::min_element(
      searches_, {}, [this](const Search& one) { return one.seeds_used == seeds_.count ? UINT64_MAX : one.steps; });
  const bool is_done = search == searches_.end() || search->seeds_used == seeds_.count;
  if (clusters_ != nullptr && (is_done || search->steps * searches_.size() >= component_steps_allowed(cluster_steps_)))
    return clusters_->next(counts);
  if (is_done) return std::nullopt;
  const std::uint64_t seed = seeds_.at(search->seeds_used++);
  search->steps += search->listed.cost;
  return PlannedRun{.scenario = first_group_ + static_cast<std::size_t>(search - searches_.begin()),
                    .seed = seed,
                    .generated = std::make_shared<const scenarios::Scenario>(
                        scenarios::generated_component_scenario(search->listed.component->name, seed).value())};
}

void ComponentRuns::ended(const PlannedRun& run, const RunFeedback& feedback) {
  if (run.scenario < first_group_) {
    cluster_steps_ += feedback.coverage.steps;
    clusters_->ended(run, feedback);
  } else if (feedback.wall.count() == 0) {  // it was in the database
    Search& search = searches_[run.scenario - first_group_];
    search.steps -= search.listed.cost;
  }
}

std::optional<std::uint64_t> ComponentRuns::total() const {
  if (clusters_ != nullptr) return clusters_->total();
  if (has_budget_ || seeds_.count > INT64_MAX / searches_.size()) return std::nullopt;
  return seeds_.count * searches_.size();
}

}  // namespace squall::tools
