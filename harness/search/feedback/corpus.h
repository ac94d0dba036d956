// The generated scenarios that covered something new, from which `squall fuzz` derives others.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random.h"
#include "harness/search/feedback/feedback.h"
#include "harness/search/generator/choices.h"

namespace squall::tools {

class Corpus {
 public:
  // `steps` is the cost of the run. `new_items` must not be empty.
  void add(generator::Recipe recipe, std::vector<CoveredItem> new_items, std::uint64_t steps);
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  // Mutates an entry. It prefers cheap ones whose items are still rare, and that have few descendants.
  [[nodiscard]] generator::Recipe derive(const CoverageCounts& counts, Random& random);

 private:
  struct Entry {
    generator::Recipe recipe;
    std::vector<CoveredItem> items;
    std::uint64_t steps = 0;
    std::uint64_t derived = 0;
  };
  [[nodiscard]] static std::uint64_t priority(const Entry& entry, const CoverageCounts& counts);

  std::vector<Entry> entries_;
};

}  // namespace squall::tools
