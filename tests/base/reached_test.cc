#include "core/base/reached.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace squall {
namespace {

void come_by(bool far) {
  reached<"test: came by">();
  if (far) reached<"test: went far">();
}

std::uint64_t times(std::string_view name) {
  for (const ReachedPoint* point : reached_points()) {
    if (point->name() == name) return point->times();
  }
  ADD_FAILURE() << "no point is called " << name;
  return 0;
}

TEST(Reached, KnowsPointsThatNobodyHasReached) {
  forget_reached();
  come_by(false);
  come_by(false);
  EXPECT_EQ(times("test: came by"), 2U);
  EXPECT_EQ(times("test: went far"), 0U);
}

TEST(Reached, TellsOfTheFirstTimeAlone) {
  forget_reached();
  std::string told;
  observe_reached(
      {[](void* context, const ReachedPoint& point) { *static_cast<std::string*>(context) += std::string{point.name()} + ";"; },
       &told});
  come_by(false);
  come_by(true);
  observe_reached({});
  EXPECT_EQ(told, "test: came by;test: went far;");
}

TEST(Reached, RegressionProbeIsCountedButNotReported) {
  forget_reached();
  observe_reached({[](void*, const ReachedPoint& point) { ADD_FAILURE() << point.name(); }, nullptr});
  reached<"regression: a test">();
  observe_reached({});
  const auto is_hit = [](const ReachedPoint* point) { return point->times() > 0; };
  EXPECT_EQ(std::ranges::count_if(all_probes(), is_hit), 1);
  EXPECT_EQ(std::ranges::count_if(reached_points(), is_hit), 0);
}

}  // namespace
}  // namespace squall
