// Selects a few cheap runs of a search that together reach all the probes and code blocks that it reached.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "sim/search/feedback/feedback.h"
#include "sim/search/generator/choices.h"

namespace squall::tools {

class Distiller {
 public:
  void add(const generator::Recipe& recipe, const RunCoverage& coverage);
  // A greedy set cover: each run adds the most coverage per cost to those before it.
  [[nodiscard]] std::vector<generator::Recipe> distil() const;

 private:
  struct Run {
    generator::Recipe recipe;
    std::vector<std::uint32_t> items;  // indexes
    std::uint64_t cost = 0;
  };
  struct Item {
    std::uint64_t worth = 0;
    std::uint64_t runs = 0;
    std::uint64_t least_cost = UINT64_MAX;
  };

  std::unordered_map<std::uint64_t, std::uint32_t> indexes_;  // by key
  std::vector<Item> items_;
  std::vector<Run> runs_;  // only those that were among the first, or the cheapest so far, to cover some item
};

}  // namespace squall::tools
