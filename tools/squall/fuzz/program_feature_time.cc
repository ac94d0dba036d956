#include "tools/squall/fuzz/program_feature_time.h"

#include <algorithm>

namespace squall::tools {
namespace {

constexpr double estimated_program_run_s = 60;
// A feature without news keeps a share, and one with many gets at most five times that.
constexpr double novelty_of_double_share = 4;
constexpr std::size_t counted_observations_max = 16;

}  // namespace

ProgramFeatureTime::ProgramFeatureTime(const std::vector<std::string_view>& features) {
  for (const std::string_view feature : features) accounts_.push_back({feature});
}

std::size_t ProgramFeatureTime::next() {
  const auto chosen = std::ranges::min_element(
      accounts_, {}, [](const Account& one) { return one.seconds / (novelty_of_double_share + one.novelty); });
  chosen->seconds += estimated_program_run_s;
  return static_cast<std::size_t>(chosen - accounts_.begin());
}

void ProgramFeatureTime::ended(std::size_t index, std::chrono::duration<double> time, std::size_t new_observations) {
  Account& account = accounts_.at(index);
  // A run that was in the database must not be free, or its feature would get all seeds.
  if (time.count() > 0) account.seconds += time.count() - estimated_program_run_s;
  account.novelty = (account.novelty + static_cast<double>(std::min(new_observations, counted_observations_max))) / 2;
}

}  // namespace squall::tools
