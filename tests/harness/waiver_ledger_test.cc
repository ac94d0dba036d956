#include <gtest/gtest.h>

#include "sim/runner/runner.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {
namespace {

struct WaiverLedgerTest : testing::Test {
  static inline const WaiverRule by_fault{"test_fault", WaiverBasis::fault, "order_kept/swap", "a test"};
  static inline const WaiverRule by_workload{"test_workload", WaiverBasis::workload, "order_kept", "a test"};

  static Instant second(int count) { return Instant{std::chrono::seconds{count}}; }
  static Subject offsets(std::int64_t from, std::int64_t to) { return {.topic = "t", .partition = 1, .offsets = {from, to}}; }
  [[nodiscard]] std::size_t unmet(const ExpectSpec& expect) const {
    RunResult result;
    add_check_results(list, true, "", result);
    return unmet_waiver_requirements(expect, result).size();
  }

  CheckList list{[] { return second(5); }};
  Check check{list, *find_check("order_kept")};
  WaiverRecord& waiver = list.waivers().open(by_fault, offsets(10, 20), {second(3), "a fault"});
};

TEST_F(WaiverLedgerTest, CoversOnlyItsCodeScopeAndTime) {
  waiver.until = second(6);
  EXPECT_TRUE(check.is_waived("swap", offsets(10, 20)));
  EXPECT_TRUE(check.during(second(5), second(9)).is_waived("swap", offsets(19, 20)));
  EXPECT_FALSE(check.is_waived("gap", offsets(10, 20)));
  for (const int time : {2, 6}) EXPECT_FALSE(check.at(second(time)).is_waived("swap", offsets(10, 20)));
  for (const Subject& subject : {offsets(9, 11), offsets(19, 21), Subject{}, log_subject("t-1"),
                                 Subject{.topic = "u", .partition = 1, .offsets = {10, 20}}}) {
    EXPECT_FALSE(check.is_waived("swap", subject)) << to_string(subject.as<std::string>());
  }
}

TEST_F(WaiverLedgerTest, CountsWaivedComparisonsApart) {
  check.pass("swap", offsets(10, 13), 3);
  check.fail("swap", offsets(13, 14), "inside");
  check.fail("swap", offsets(20, 21), "outside");
  EXPECT_EQ(check.compared(), 1);
  EXPECT_EQ(waiver.comparisons, 4);
  EXPECT_EQ(waiver.anomalies, 1);
  ASSERT_EQ(list.findings().size(), 1);
  EXPECT_EQ(list.findings().front().subject.offsets.from, 20);
}

TEST_F(WaiverLedgerTest, ExpectCanForbidAWhollyWaivedCheck) {
  ExpectSpec all;
  all.enforces_all = true;
  ExpectSpec named;
  named.enforced = {"order_kept"};
  list.waivers().open(by_workload, offsets(10, 11), {second(4), "a write"});
  check.pass("swap", offsets(10, 11));
  EXPECT_EQ(unmet(all), 0);
  EXPECT_EQ(unmet(named), 1);
  check.pass("swap", offsets(11, 12));
  EXPECT_EQ(unmet(all), 1);
  check.pass("swap", offsets(20, 21));
  EXPECT_EQ(unmet(all) + unmet(named), 0);
}

TEST_F(WaiverLedgerTest, ExpectCanRequireAWaiver) {
  ExpectSpec expect;
  expect.waivers = {"test_fault", "test_workload"};
  EXPECT_EQ(unmet(expect), 1);
}

TEST_F(WaiverLedgerTest, EveryRuleNamesChecksThatExist) {
  for (const WaiverRule* rule : all_waiver_rules()) EXPECT_FALSE(rule->targets().empty()) << rule->id;
}

}  // namespace
}  // namespace squall::scenarios
