#include "sim/search/feedback/corpus.h"

#include "sim/runner/generator/generator.h"

namespace squall::tools {

void Corpus::add(const generator::Recipe& recipe, const std::vector<CoveredItem>& new_items, std::uint64_t cost) {
  if (!new_items.empty()) runs_.push_back({recipe, new_items, cost});
}

generator::Recipe Corpus::mutation(const CoverageCounts& counts, Random& random) {
  constexpr int candidates = 32;
  constexpr std::uint64_t scale = std::uint64_t{1} << 40U;
  Entry* best = &runs_.front();
  std::uint64_t best_priority = 0;
  for (int nth = 0; nth < candidates; ++nth) {
    Entry& entry = runs_[random.below(runs_.size())];
    std::uint64_t rarity = 0;
    for (const CoveredItem& item : entry.items) rarity += scale * item.worth() / counts.runs_with(item);
    if (const std::uint64_t priority = rarity / entry.cost / (1 + entry.derived); priority >= best_priority) {
      best = &entry;
      best_priority = priority;
    }
  }
  ++best->derived;
  return generator::mutate(best->recipe, random);
}

}  // namespace squall::tools
