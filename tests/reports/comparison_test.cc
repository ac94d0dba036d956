#include "reports/compare/comparison.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace squall::reports {
namespace {

using testing::HasSubstr;

const std::vector<ComparedPoint> points{
    {"kraft", "short-pause", 3, 100, 1, 4, 1, {{"detect", 0, 2, 2}, {"total", 0.0125, 2, 2.5}}},
    {"kraft", "broker-loss", 3, 100, 20, 100, 0, {{"detect", 9, 10, 10}, {"total", 9, 10, 10}}},
};

const ComparisonSetup setup{
    "<b>&@DATA@\n.toml", "squall", false, {{"zookeeper", {{"tickTime", 2000}, {"syncLimit", std::nullopt}}}}};

TEST(Comparison, PercentilesAreTimesThatWereMeasured) {
  std::vector<double> seconds;
  for (int one = 200; one > 0; --one) seconds.push_back(one);
  const ComparedPhase phase = compared_phase("load", seconds);
  EXPECT_EQ(phase.median_s, 100);
  EXPECT_EQ(phase.p99_s, 198);
  EXPECT_EQ(phase.worst_s, 200);
  EXPECT_EQ(compared_phase("load", {3}).median_s, 3);
  EXPECT_EQ(compared_phase("load", {3, 1}).median_s, 1);
}

TEST(Comparison, TheTableHasAPartForEachFaultAndAP99OnlyFrom100Runs) {
  EXPECT_EQ(comparison_table(points), R"(short-pause                          detect       total
  kraft, 3 brokers       median           -     12.5 ms
  100 partitions         max         2.00 s      2.50 s
  1 topic
  spurious failover (controller still alive) in 1 of 4 runs

broker-loss                          detect       total
  kraft, 3 brokers       median      9.00 s      9.00 s
  100 partitions         p99        10.00 s     10.00 s
  20 topics              max        10.00 s     10.00 s
)");
}

TEST(Comparison, ThePageHoldsTheCsvFile) {
  const std::string csv = comparison_csv(points);
  EXPECT_THAT(csv, HasSubstr("\nkraft,short-pause,3,100,1,4,1,total,0.012500,2.000000,2.500000\n"));
  EXPECT_THAT(comparison_page(setup, points), HasSubstr(csv));
}

TEST(Comparison, ThePageNamesProfileAndTimeoutsAsText) {
  EXPECT_THAT(comparison_page(setup, points), HasSubstr("hardware profile: &lt;b>&amp;@DATA@\\n.toml, based on squall\n"
                                                        "zookeeper timeouts:\n  syncLimit=random\n  tickTime=2000\n"));
}

}  // namespace
}  // namespace squall::reports
