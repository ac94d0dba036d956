// The generated scenarios that covered something new, from which `squall fuzz` derives others.
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/random.h"
#include "sim/search/feedback/feedback.h"
#include "sim/search/generator/choices.h"

namespace squall::tools {

// It prefers cheap runs whose items are still rare, and that have few descendants.
class Corpus {
 public:
  void add(const generator::Recipe& recipe, const std::vector<CoveredItem>& new_items, std::uint64_t cost);
  [[nodiscard]] bool can_mutate() const { return !runs_.empty(); }
  [[nodiscard]] generator::Recipe mutation(const CoverageCounts& counts, Random& random);

 private:
  struct Entry {
    generator::Recipe recipe;
    std::vector<CoveredItem> items;
    std::uint64_t cost = 0;
    std::uint64_t derived = 0;
  };

  std::vector<Entry> runs_;
};

}  // namespace squall::tools
