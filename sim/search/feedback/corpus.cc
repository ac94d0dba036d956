#include "sim/search/feedback/corpus.h"

#include "sim/runner/generator/generator.h"

namespace squall::tools {

void Corpus::add(const generator::Recipe& recipe, const std::vector<CoveredItem>& new_items, std::uint64_t cost) {
  if (new_items.empty()) return;
  runs_.push_back({recipes_.size(), new_items, cost});
  for (const CoveredItem& item : new_items) {
    if (item.moment && recipe.continuations.size() < generator::continuations_max)
      moments_.push_back({recipes_.size(), {item}, cost});
  }
  recipes_.push_back(recipe);
}

const Corpus::Entry& Corpus::choose(std::vector<Entry>& entries, const CoverageCounts& counts, Random& random) {
  constexpr int candidates = 32;
  constexpr std::uint64_t scale = std::uint64_t{1} << 40U;
  Entry* best = &entries.front();
  std::uint64_t best_priority = 0;
  for (int nth = 0; nth < candidates; ++nth) {
    Entry& entry = entries[random.below(entries.size())];
    std::uint64_t rarity = 0;
    for (const CoveredItem& item : entry.items) rarity += scale * item.worth() / counts.runs_with(item);
    if (const std::uint64_t priority = rarity / entry.cost / (1 + entry.derived); priority >= best_priority) {
      best = &entry;
      best_priority = priority;
    }
  }
  ++best->derived;
  return *best;
}

generator::Recipe Corpus::mutation(const CoverageCounts& counts, Random& random) {
  return generator::mutate(recipes_[choose(runs_, counts, random).recipe], random);
}

generator::Recipe Corpus::continuation(const CoverageCounts& counts, Random& random) {
  const Entry& entry = choose(moments_, counts, random);
  generator::Recipe child = recipes_[entry.recipe];
  child.continuations.push_back({*entry.items.front().moment, random.below(generator::derived_seeds)});
  return child;
}

}  // namespace squall::tools
