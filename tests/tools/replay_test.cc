// Replay cases that the real program cannot produce on demand: a fixed clean commit, and a run that ends in an assert.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "core/base/assert.h"
#include "tools/squall/commands/commands.h"
#include "tools/squall/commands/replay_source.h"

namespace squall::tools {

const BuildStamp build_stamp{"1.2.3", "0123456789abcdef0123456789abcdef01234567", SourceState::clean};

namespace {

using testing::ExitedWithCode;
using testing::HasSubstr;

constexpr std::string_view crashing_broker = R"(title = "crash"
[cluster]
brokers = 2
controllers = 1
[[topic]]
name = "t"
replication = 2
[[workload]]
produce = "t"
rate = "20/s"
[[fault]]
at = "500ms"
crash = { node = "any.broker", for = "100ms" }
[run]
duration = "1s"
)";
const std::string other_trace(32, 'a');

class Replay : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(folder_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] std::string bundle_file() const { return folder_ + "/bundle.json"; }
  void write_bundle_with_other_trace() const {
    std::ofstream{bundle_file()} << bundle_text(scenario_, "crash@1#" + scenario_.digest, other_trace);
  }

  static RunArguments asserting() {
    RunArguments arguments;
    arguments.on_reached = [](std::uint64_t, const auto& probes) -> std::optional<std::uint64_t> {
      SQUALL_ASSERT(probes.empty(), "injected by the test");
      return std::nullopt;
    };
    return arguments;
  }

  // Death tests match standard error only.
  template <class Command>
  [[noreturn]] static void exit_with(Command command) {
    dup2(STDERR_FILENO, STDOUT_FILENO);
    std::_Exit(command());
  }

  std::string folder_ = testing::TempDir() + "squall-replay-XXXXXX";
  scenarios::Scenario scenario_ = scenarios::parse_scenario(crashing_broker, "crash.toml", "crash").value();
};

TEST_F(Replay, RunThatEndsInAnAssertWritesItsBundleAndPage) {
  RunArguments run = asserting();
  run.loaded = &scenario_;
  run.bundle = bundle_file();
  run.page = folder_ + "/page.html";
  EXPECT_EXIT(exit_with([&] { return run_command(run); }), ExitedWithCode(exit_failed), "injected by the test");
  EXPECT_TRUE(std::filesystem::exists(run.page));
  EXPECT_EXIT(exit_with([&] { return replay_command(bundle_file(), asserting()); }), ExitedWithCode(exit_failed),
              "trace hash matches");
}

TEST_F(Replay, MismatchOnTheSameCleanCommitExitsWith3) {
  write_bundle_with_other_trace();
  for (const RunArguments& arguments : {RunArguments{}, asserting()}) {
    EXPECT_EXIT(exit_with([&] { return replay_command(bundle_file(), arguments); }), ExitedWithCode(exit_harness),
                "not deterministic");
  }
}

TEST_F(Replay, MismatchIsNotABugIfTheSourcesMayDiffer) {
  for (const SourceState state : {SourceState::dirty, SourceState::unverified}) {
    const Bundle bundle{{}, "", {build_stamp.version, build_stamp.commit, state}, other_trace};
    for (const BuildInfo& current : {bundle.build, this_build()}) {
      const TraceCheck check = check_trace(bundle, current, std::string(32, 'b'));
      EXPECT_EQ(check.result, "differs");
      EXPECT_FALSE(check.nondeterministic);
    }
  }
}

TEST_F(Replay, EveryTruncationOfABundleIsRejected) {
  const std::string id = "crash@18446744073709551615/7:3#" + scenario_.digest;
  const std::string text = bundle_text(scenario_, id, other_trace);
  EXPECT_EQ(parse_bundle(text).value().id.to_string(), id);
  EXPECT_EQ(parse_bundle(text).value().build, this_build());
  for (std::size_t size = 0; size <= text.rfind('}'); ++size) {
    const auto bundle = parse_bundle(text.substr(0, size));
    ASSERT_FALSE(bundle) << size;
    EXPECT_THAT(bundle.error(), HasSubstr("--bundle"));
  }
}

}  // namespace
}  // namespace squall::tools
