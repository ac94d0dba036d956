#include "harness/features/groups/member_progress.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "harness/engine/supervisor.h"
#include "harness/targets/sim/simulator_target.h"

namespace squall::scenarios {
namespace member_progress_test {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view one_member = R"toml(
title = "x"
[cluster]
[[topic]]
name = "orders"
[[workload]]
consume = "orders"
group = "billing"
[run]
duration = "10s"
)toml";

// A run without nodes that has been quiet from its second second until its hundredth.
class QuietGroup : public testing::Test {
 public:
  void SetUp() override {
    target.attach({.scenario = scenario, .plan = run.plan, .processes = supervisor, .on_event = {}, .on_branch = {}});
    static_cast<void>(target.run_until(Instant{100s}, {}));
    ASSERT_EQ(run.now(), Instant{100s});
    run.clients.push_back(std::make_unique<ClientNode>());
    run.clients.front()->name = "member";
    Allowances allowances;
    allowances.has_room = true;
    run.quiet.set_allowances(allowances);
    run.quiet.sample(Instant{1s}, true, true);
    ASSERT_TRUE(run.quiet.since().has_value());
  }

  [[nodiscard]] std::string violation() const {
    return run.checks.findings().empty() ? "" : run.checks.findings().front().what;
  }

  Scenario scenario = parse_scenario(one_member, "x.toml", "x").value();
  RunOptions options;
  SimulatorTarget target{options};
  RunContext run{target, scenario, 1, false};
  Supervisor supervisor{run};
  MemberProgress progress{run};
};

TEST_F(QuietGroup, AHealthyMemberMustNotTimeOut) {
  progress.member_timed_out("billing", "member", {.silence = 45s});
  EXPECT_THAT(violation(), testing::HasSubstr("evicts member after its session timeout"));
}

TEST_F(QuietGroup, AMemberMayTimeOutAfterAFaultOrItsOwnMisbehaviour) {
  progress.member_timed_out("billing", "member", {.silence = 99s});
  run.clients.front()->unsteady_until = Instant{56s};
  progress.member_timed_out("billing", "member", {.silence = 45s});
  EXPECT_EQ(violation(), "");
}

TEST_F(QuietGroup, RebalancesMustEndUnlessTheyHaveANewCause) {
  for (int round = 2; round < 12; ++round) {
    run.clients.front()->unsteady_until = Instant{round * 1s};
    for (int join = 0; join < 10; ++join) progress.membership_work("billing");
  }
  EXPECT_EQ(violation(), "");
  for (int join = 0; join < 100; ++join) progress.membership_work("billing");
  EXPECT_THAT(violation(), testing::HasSubstr("keeps rebalancing without a cause"));
}

}  // namespace
}  // namespace member_progress_test
}  // namespace squall::scenarios
