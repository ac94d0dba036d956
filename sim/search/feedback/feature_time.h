// Divides a search's time between the features. One whose probes few runs have reached gets more.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "sim/search/feedback/feedback.h"

namespace squall::tools {

class FeatureTime {
 public:
  FeatureTime();
  // The value of `Recipe::required` for the next run.
  [[nodiscard]] std::string_view next(const CoverageCounts& counts);
  void ended(std::string_view feature, std::uint64_t cost);

 private:
  struct Account {
    std::string_view feature;
    std::vector<CoveredItem> probes{};
    std::uint64_t cost = 0;  // with an estimate for each run in progress
  };

  std::vector<Account> accounts_;
};

}  // namespace squall::tools
