#include "tools/squall/fuzz/program_feature_time.h"

#include <gtest/gtest.h>

#include <array>

namespace squall::tools::program_feature_time_test {
namespace {

// The runs of each feature among 120. The first one finds `news` observations in each run, and its runs take `seconds`.
std::array<int, 2> runs_of_features(std::size_t news, double seconds) {
  ProgramFeatureTime time{{"groups", "quorum"}};
  std::array<int, 2> runs{};
  for (int run = 0; run < 120; ++run) {
    const std::size_t index = time.next();
    ++runs.at(index);
    time.ended(index, std::chrono::duration<double>{index == 0 ? seconds : 60}, index == 0 ? news : 0);
  }
  return runs;
}

TEST(ProgramFeatureTime, FeaturesWithoutNewsGetEqualTime) {
  EXPECT_EQ(runs_of_features(0, 60)[1], 60);
  EXPECT_NEAR(runs_of_features(0, 120)[1], 80, 1);
}

TEST(ProgramFeatureTime, NewsGivesAtMostFiveTimesTheTime) {
  EXPECT_NEAR(runs_of_features(4, 60)[1], 40, 1);
  EXPECT_NEAR(runs_of_features(1000, 60)[1], 20, 1);
}

TEST(ProgramFeatureTime, AStoredRunIsNotFree) { EXPECT_EQ(runs_of_features(0, 0)[1], 60); }

}  // namespace
}  // namespace squall::tools::program_feature_time_test
