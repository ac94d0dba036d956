#include "sim/search/feedback/distiller.h"

#include <algorithm>
#include <queue>
#include <utility>

namespace squall::tools {

void Distiller::add(const generator::Recipe& recipe, const RunCoverage& coverage) {
  constexpr std::uint64_t first_runs_kept = 16;
  Run run{recipe, {}, coverage.cost()};
  bool is_candidate = false;
  for (const CoveredItem& covered : coverage.items) {
    if (covered.kind != CoveredItem::Kind::probe && covered.kind != CoveredItem::Kind::block) continue;
    const auto [found, is_new] = indexes_.try_emplace(covered.key(), items_.size());
    if (is_new) items_.push_back({.worth = covered.worth()});
    Item& item = items_[found->second];
    is_candidate |= item.runs < first_runs_kept || run.cost < item.least_cost;
    ++item.runs;
    item.least_cost = std::min(item.least_cost, run.cost);
    run.items.push_back(found->second);
  }
  if (is_candidate) runs_.push_back(std::move(run));
}

std::vector<generator::Recipe> Distiller::distil() const {
  constexpr std::uint64_t scale = std::uint64_t{1} << 36U;
  std::vector<Item> left = items_;
  // A run's gain can only fall, so it is computed again only when the run is at the top.
  std::priority_queue<std::pair<std::uint64_t, std::size_t>> gains;
  for (std::size_t index = 0; index < runs_.size(); ++index) gains.emplace(UINT64_MAX, index);
  std::vector<generator::Recipe> chosen;
  while (!gains.empty()) {
    const auto [last_gain, index] = gains.top();
    gains.pop();
    const Run& run = runs_[index];
    std::uint64_t worth = 0;
    for (const std::uint32_t item : run.items) worth += left[item].worth;
    if (worth == 0) continue;
    if (const std::uint64_t gain = worth * scale / run.cost; gain < last_gain) {
      gains.emplace(gain, index);
      continue;
    }
    chosen.push_back(run.recipe);
    for (const std::uint32_t item : run.items) left[item].worth = 0;
  }
  return chosen;
}

}  // namespace squall::tools
