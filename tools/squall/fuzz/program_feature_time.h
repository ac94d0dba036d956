// Divides a search of server programs between the features. One whose runs still log new statements and errors gets more time.
#pragma once

#include <chrono>
#include <cstddef>
#include <string_view>
#include <vector>

namespace squall::tools {

class ProgramFeatureTime {
 public:
  explicit ProgramFeatureTime(const std::vector<std::string_view>& features);

  // The index of the feature of the next run.
  [[nodiscard]] std::size_t next();
  [[nodiscard]] std::string_view feature(std::size_t index) const { return accounts_.at(index).feature; }
  void ended(std::size_t index, std::chrono::duration<double> time, std::size_t new_observations);

 private:
  struct Account {
    std::string_view feature;
    double seconds = 0;  // with an estimate for each run in progress
    double novelty = 0;  // a moving average of the new observations per run
  };

  std::vector<Account> accounts_;
};

}  // namespace squall::tools
