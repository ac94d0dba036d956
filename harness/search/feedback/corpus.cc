#include "harness/search/feedback/corpus.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "harness/runner/generator/generator.h"

namespace squall::tools {

void Corpus::add(generator::Recipe recipe, std::vector<CoveredItem> new_items, std::uint64_t steps) {
  SQUALL_ASSERT(!new_items.empty(), "a corpus entry covered something new");
  entries_.push_back({std::move(recipe), std::move(new_items), steps});
}

std::uint64_t Corpus::priority(const Entry& entry, const CoverageCounts& counts) {
  constexpr std::uint64_t scale = std::uint64_t{1} << 40U;
  constexpr std::uint64_t fixed_cost = 2000;  // of any run, in steps
  std::uint64_t rarity = 0;
  for (const CoveredItem& item : entry.items) rarity += scale * item.worth() / counts.runs_with(item.key);
  return rarity / (entry.steps + fixed_cost) / (1 + entry.derived);
}

generator::Recipe Corpus::derive(const CoverageCounts& counts, Random& random) {
  constexpr int candidates = 16;
  Entry* best = &entries_[random.below(entries_.size())];
  for (int nth = 1; nth < candidates; ++nth) {
    Entry& other = entries_[random.below(entries_.size())];
    if (priority(other, counts) > priority(*best, counts)) best = &other;
  }
  ++best->derived;
  // The rarest state is the one to aim at. Probes have no time.
  const CoveredItem& rarest = *std::ranges::min_element(
      best->items, {}, [&](const CoveredItem& item) { return std::pair{!item.at, counts.runs_with(item.key)}; });
  return generator::mutate(best->recipe, rarest.at, random);
}

}  // namespace squall::tools
