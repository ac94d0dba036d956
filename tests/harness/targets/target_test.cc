// Runs scenarios on a target that is not the simulator.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/runtime/linux/linux_world.h"
#include "sim/runner/runner.h"
#include "sim/scenario/language/parse.h"
#include "tests/harness/targets/in_process_target.h"
#include "tests/runtime/scratch_dir.h"

namespace squall::scenarios {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::Field;
using testing::Gt;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr std::string_view one_broker = R"toml(title = "one broker"
[run]
duration = "1s"
[[topic]]
name = "orders"
partitions = 2
[[workload]]
produce = "orders"
rate = "200/s"
[[workload]]
consume = "orders"
)toml";

class SharedWorld final : public runtime::LinuxWorld {
 public:
  SharedWorld() : LinuxWorld{{.seed = 1, .least_level = runtime::EventLevel::off}} {}
  [[nodiscard]] Random fork_random(std::string_view name) override {
    return LinuxWorld::fork_random(name).fork(std::to_string(++streams_));
  }

 private:
  std::uint64_t streams_ = 0;
};

class SecondTarget : public testing::Test {
 protected:
  std::expected<RunResult, LanguageError> run(std::string_view more) {
    const auto scenario = parse_scenario(std::string{one_broker} + std::string{more}, "x.toml", "x");
    if (!scenario) return std::unexpected(scenario.error());
    std::expected<RunResult, LanguageError> result;
    SharedWorld world;
    world.run([&] {
      InProcessTarget target{world, directory_ / "logs"};
      RunnerOptions options;
      if (prepare) prepare(target, options);
      result = run_on_target(*scenario, target, options);
      nodes = target.node_count();
      if (nodes > 0) broker_starts = target.incarnation(0);
    });
    return result;
  }

  // Empties the broker's segment files, as a broker that loses acknowledged records would.
  void truncate_segments() const {
    for (const auto& entry : std::filesystem::recursive_directory_iterator{directory_.path()}) {
      const bool of_orders = entry.path().parent_path().filename().string().starts_with("orders-");
      // With its manifests and recovery points, the broker would notice the loss.
      const std::string name = entry.path().filename();
      if (of_orders || name == "directory-manifest" || name.starts_with("recovery-point"))
        std::filesystem::resize_file(entry.path(), 0);
    }
  }

  std::function<void(InProcessTarget&, RunnerOptions&)> prepare;  // may be empty
  std::size_t nodes = 0;
  std::uint32_t broker_starts = 0;

 private:
  runtime::ScratchDir directory_;
};

constexpr std::string_view restart_fault = "[[fault]]\nat = \"500ms\"\nrestart = { node = \"broker-1\", for = \"200ms\" }\n";

TEST_F(SecondTarget, RunsWorkloadsAndARestartWithOnlyTheHistoryChecks) {
  const auto result = run(restart_fault);
  ASSERT_TRUE(result.has_value()) << result.error().to_string();
  ASSERT_THAT(result->findings, IsEmpty()) << result->findings.front().what;
  EXPECT_EQ(result->verdict, Verdict::held);
  EXPECT_GT(result->tally.records_acked, 0U);
  EXPECT_EQ(result->tally.records_read, result->tally.records_acked);
  EXPECT_EQ(result->tally.records_swept, result->tally.records_acked);
  EXPECT_EQ(broker_starts, 2U);
  EXPECT_THAT(result->faults, ElementsAre(Field(&FaultEntry::target, "broker-1")));
  EXPECT_THAT(result->checks,
              Contains(AllOf(Field(&CheckResult::name, "acknowledged_survive"), Field(&CheckResult::compared, Gt(0U)))));
  EXPECT_THAT(result->checks, Not(Contains(Field(&CheckResult::name, "replicas_equal"))));
  EXPECT_THAT(result->trace, IsEmpty());
}

TEST_F(SecondTarget, HistoryChecksFindLostRecords) {
  // The broker stops after its first acknowledgement, and the supervisor restarts it.
  prepare = [this](InProcessTarget& target, RunnerOptions& options) {
    target.before_broker_restart = [this] { truncate_segments(); };
    options.progress = [&target](const Progress& progress) {
      if (progress.tally.records_acked > 0 && target.incarnation(0) == 1) target.request_stop(0);
    };
  };
  const auto result = run("");
  ASSERT_TRUE(result.has_value()) << result.error().to_string();
  EXPECT_EQ(result->verdict, Verdict::failed);
  ASSERT_THAT(result->findings, Not(IsEmpty()));
  EXPECT_THAT(result->findings.front().check,
              testing::AnyOf("acknowledged_survive", "positions_kept", "reads_stable", "watermarks_monotonic"));
}

TEST_F(SecondTarget, TheWarmUpDoesNotWaitForAKeyedTable) {
  const auto result =
      run("[[topic]]\nname = \"accounts\"\nconfig = { cleanup.policy = \"compact\" }\n[[workload]]\ntable = \"accounts\"\n");
  ASSERT_TRUE(result.has_value()) << result.error().to_string();
  EXPECT_EQ(result->verdict, Verdict::held);
  // A warm-up that cannot write takes 30 s.
  EXPECT_THAT(result->timeline, Contains(AllOf(Field(&TimelineEntry::text, "the workloads start"),
                                               Field(&TimelineEntry::at, testing::Lt(Instant{std::chrono::seconds{30}})))));
}

TEST_F(SecondTarget, RejectsAFaultThatItCannotInjectBeforeItStartsANode) {
  const auto result = run("[[fault]]\nat = \"500ms\"\npower_cut = { node = \"broker-1\" }\n");
  ASSERT_FALSE(result.has_value());
  EXPECT_THAT(result.error().to_string(), AllOf(HasSubstr("x.toml:"), HasSubstr("this target cannot inject power_cut")));
  EXPECT_EQ(nodes, 0U);
}

TEST_F(SecondTarget, RejectsTriggersAndBoundsThatNeedServerEvents) {
  for (const char* const more : {"[expect]\nevents = { isr-shrunk = 0 }\n",
                                 "[[fault]]\non = { event = \"segment-rolled\" }\nrestart = { node = \"broker-1\" }\n"}) {
    const auto result = run(more);
    ASSERT_FALSE(result.has_value());
    EXPECT_THAT(result.error().to_string(), HasSubstr("this target cannot observe server events"));
  }
}

TEST_F(SecondTarget, RunsAnOperatorStepFromPolledMetadata) {
  const auto result = run("[[fault]]\nat = \"500ms\"\nrolling_restart = { for = \"100ms\" }\n");
  ASSERT_TRUE(result.has_value()) << result.error().to_string();
  EXPECT_EQ(result->verdict, Verdict::held);
  EXPECT_EQ(broker_starts, 2U);
}

}  // namespace

}  // namespace squall::scenarios
