// Runs shell scripts and kcat as applications, in virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <vector>

#include "sim/features/applications/result/applications_result.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

std::string shell_key(const std::string& key, const std::string& script) {
  return key + " = ['sh', '-c', '''" + script + " ''']\n";
}

// It is ready when it has printed "up".
std::string shell_application(const std::string& script, const std::string& name = "app") {
  return "[[application]]\nname = '" + name +
         "'\ndirectory = '${SQUALL_SCRATCH}'\nready = { output = 'up', timeout = '20s' }\n" + shell_key("command", script);
}

std::string timed_program_fault(const std::string& time, const std::string& action) {
  return "[[fault]]\nat = '" + time + "'\n" + action + "\n";
}

Scenario program_scenario(const std::string& tables) {
  auto scenario =
      parse_scenario("title = 't'\n[run]\ntime = 'virtual'\nduration = '20s'\n[[topic]]\nname = 't'\npartitions = 1\n" + tables,
                     "/tmp/x.toml", "x");
  if (!scenario) throw std::runtime_error{scenario.error().to_string()};
  return *scenario;
}

RunResult run_programs(const std::string& tables) {
  auto result = run_scenario(program_scenario(tables), {});
  if (!result) throw std::runtime_error{result.error().to_string()};
  return *result;
}

std::string program_failure(const RunResult& result) {
  return result.findings.empty() ? "" : std::string{result.findings[0].code} + ": " + result.findings[0].what;
}

std::vector<std::string> printed_by(const RunResult& result, const std::string& node) {
  std::vector<std::string> lines;
  for (const OutputLine& line : result.applications->output) {
    if (line.node == node && line.stream == supervisor::OutputStream::out) lines.push_back(line.text);
  }
  return lines;
}

TEST(ProgramRuns, EachFailureHasItsCodeAndTheLastOutput) {
  const std::string crash = timed_program_fault("1s", "crash = { node = 'any.application' }");
  const std::string first_start = "if [ ! -e lock ]; then : > lock; echo up; sleep 999; fi; ";
  const std::vector<std::pair<std::string, std::string>> rows{
      {"setup_failed", shell_application("echo up") + shell_key("setup", "echo why; exit 1")},
      {"not_ready", shell_application("echo why; exit 1")},
      {"not_ready", shell_application("echo why")},
      {"not_ready", shell_application("printf why; sleep 999")},
      {"not_ready", shell_application(first_start + "echo why; sleep 999") + crash},
      {"exit_without_fault", shell_application("echo up; sleep 0.5; echo why >&2; exit 1") + crash},
      {"stays_down", shell_application("echo up; echo why") + "runs = 'until-stopped'\n"},
      {"crash_loop", shell_application(first_start + "echo why; exit 1") + crash},
      {"crash_loop", shell_application(first_start + "echo up; sleep 4; echo why; exit 1") + crash},
      {"not_completed",
       shell_application("echo up; echo why; sleep 999") + "runs = 'to-completion'\ncompletion_timeout = '5s'\n"},
      {"failed", shell_application("echo up") + shell_key("check", "echo why; exit 1")},
      {"timeout", shell_application("echo up") + "command_timeout = '1s'\n" + shell_key("check", "echo why; sleep 9")},
  };
  for (const auto& [code, tables] : rows) {
    const RunResult result = run_programs(tables);
    ASSERT_THAT(program_failure(result), testing::AllOf(StartsWith(code), HasSubstr("\"why\""))) << tables;
    EXPECT_NE(application_remedy(result.findings[0].check, code), "");
  }
}

TEST(ProgramRuns, AProgramMayExitDuringAFaultAndBacksOff) {
  const RunResult result = run_programs(shell_application("echo up; sleep 1; kcat -L -m 1 -b $BOOTSTRAP_SERVERS") +
                                        timed_program_fault("0s", "partition = { from = 'any.application', for = '10s' }"));
  EXPECT_EQ(result.verdict, Verdict::held) << program_failure(result);
  const std::vector<ProgramRun>& runs = result.applications->replicas.at(0).runs;
  ASSERT_GE(runs.size(), 3U);
  EXPECT_EQ(runs[1].started - runs[0].ended, 1s);
  EXPECT_EQ(runs[2].started - runs[1].ended, 2s);
}

TEST(ProgramRuns, AServiceStartsFirstAndRunsDuringTheCheck) {
  const RunResult result = run_programs(
      shell_application("sleep 3; echo up; sleep 999", "db") + shell_application("read -r text < seed; echo up $text ${MODE}") +
      "after = ['db']\nenv = { MODE = 'r${SQUALL_REPLICA}' }\n" + shell_key("setup", "echo one > seed") +
      shell_key("check", "echo checked") + timed_program_fault("10s", "crash = { node = 'any.application' }"));
  const ApplicationsResult& programs = *result.applications;
  EXPECT_THAT(printed_by(result, "app-1"), ElementsAre("up one r1"));
  EXPECT_GE(programs.ready_at - programs.launched_at, 3s);
  EXPECT_LT(programs.load_ended_at - programs.ready_at, 1s);
  EXPECT_EQ(programs.output.back().text, "checked");
  EXPECT_GT(programs.replicas.at(0).runs.at(0).ended, programs.output.back().at);
  EXPECT_EQ(programs.idle_faults.at(0).reason, "the fault phase ended before its time");
}

TEST(ProgramRuns, AReadinessCommandIsRetried) {
  const RunResult result =
      run_programs("[[application]]\nname = 'app'\n" + shell_key("command", "sleep 2; : > $SQUALL_SHARED/up; sleep 3") +
                   "ready = { command = ['test', '-e', '${SQUALL_SHARED}/up'] }\n");
  EXPECT_EQ((result.applications->ready_at - result.applications->launched_at) / 1s, 2);
}

TEST(ProgramRuns, ScratchSurvivesAllFaultsButAWipe) {
  const std::string target = " = { node = 'application(app)' }";
  const RunResult result =
      run_programs(shell_application("trap '' TERM; printf x >> n; read -r n < n; echo up $n; sleep 999") +
                   "stop_timeout = '2s'\n" + timed_program_fault("1s", "crash" + target) +
                   timed_program_fault("3s", "restart" + target) + timed_program_fault("9s", "wipe" + target));
  EXPECT_EQ(program_failure(result), "");
  EXPECT_THAT(printed_by(result, "app-1"), ElementsAre("up x", "up xx", "up xxx", "up x"));
  EXPECT_EQ(result.applications->replicas.at(0).runs.at(1).end, ProgramRun::End::stop_timeout);
}

TEST(ProgramRuns, OverlappingPausesAndAClockJumpShowOnTheClock) {
  const std::string pause = "pause = { node = 'all.applications', for = '4s' }";
  const RunResult result =
      run_programs(shell_application("a=$(date +%s%N); echo up; sleep 2; echo $((($(date +%s%N) - a) / 1000000000))") +
                   timed_program_fault("1s", pause) + timed_program_fault("3s", pause) +
                   timed_program_fault("1s", "clock_jump = { node = 'any.application', by = '100s' }"));
  EXPECT_THAT(printed_by(result, "app-1"), ElementsAre("up", "107"));
}

TEST(ProgramRuns, ADeployReplacesOneReplicaAtATimeAndScalingUsesItsSettings) {
  const RunResult result = run_programs(shell_application("sleep 1; echo up$V; sleep 999") + "replicas = 2\n" +
                                        timed_program_fault("1s", "deploy = { env = { V = '2' } }") +
                                        timed_program_fault("8s", "scale = { replicas = 3 }") +
                                        timed_program_fault("12s", "scale = { replicas = 1 }"));
  const std::vector<ReplicaResult>& replicas = result.applications->replicas;
  EXPECT_THAT(printed_by(result, "app-2"), ElementsAre("up", "up2"));
  EXPECT_THAT(printed_by(result, "app-3"), ElementsAre("up2"));
  EXPECT_GE(replicas.at(1).runs.at(0).ended, replicas.at(0).runs.at(1).ready.value_or(end_of_time));
  EXPECT_EQ((replicas.at(2).runs.at(0).ended - result.applications->ready_at) / 1s, 12);
}

TEST(ProgramRuns, OverlappingDeploysKeepAReplicaDownUntilBothHaveReleasedIt) {
  const RunResult result =
      run_programs(shell_application("echo up; sleep 999") + timed_program_fault("1s", "deploy = { for = '6s' }") +
                   timed_program_fault("2s", "deploy = { for = '1s' }"));
  EXPECT_EQ((result.applications->replicas.at(0).runs.at(1).started - result.applications->ready_at) / 1s, 7);
}

TEST(ProgramRuns, OutputAndWriteTriggersKillBeforeTheNextCall) {
  const auto lines_with = [](const std::string& trigger) {
    return printed_by(
        run_programs(shell_application("echo up; sleep 1; for n in 1 2 3; do echo $n >> ledger; echo did $n; done") +
                     "restart = 'never'\n[[fault]]\ncrash = { node = 'event.node' }\non = { " + trigger + " }\n"),
        "app-1");
  };
  EXPECT_THAT(lines_with("output = 'did', count = 2"), ElementsAre("up", "did 1", "did 2"));
  EXPECT_THAT(lines_with("write = 'ledger', count = 2"), ElementsAre("up", "did 1"));
  EXPECT_EQ(lines_with("output = 'did', since = '2s'").size(), 4U);
}

TEST(ProgramRuns, ACrashBeforeARequestDropsItAndACrashAfterItsResponseDoesNot) {
  const auto log_with = [](const std::string& moment) {
    return printed_by(run_programs(shell_application("echo up; echo a | kcat -P -t t -b $BOOTSTRAP_SERVERS") +
                                   shell_key("check", "kcat -C -e -t t -b $BOOTSTRAP_SERVERS") +
                                   "[[fault]]\ncrash = { node = 'event.node' }\non = { " + moment + " = 'Produce' }\n"),
                      "app-check");
  };
  EXPECT_THAT(log_with("request"), ElementsAre("a"));
  EXPECT_THAT(log_with("response"), ElementsAre("a", "a"));
}

TEST(ProgramRuns, AnEmptyFetchTriggersNothing) {
  const RunResult result =
      run_programs(shell_application("echo up; sleep 3; echo a | kcat -P -t t -b $BOOTSTRAP_SERVERS", "source") +
                   shell_application("echo up; kcat -C -c 1 -t t -b $BOOTSTRAP_SERVERS") +
                   "[[fault]]\ncrash = { node = 'event.node' }\non = { response = 'Fetch' }\n");
  EXPECT_THAT(printed_by(result, "app-1"), ElementsAre("up", "up", "a"));
  EXPECT_GE(result.applications->replicas.at(1).runs.at(0).ended - result.applications->ready_at, 2s);
}

TEST(ProgramRuns, AFaultAtTheLaunchHitsRequestsBeforeReadiness) {
  const RunResult result = run_programs(shell_application("echo a | kcat -P -t t -b $BOOTSTRAP_SERVERS; echo up") +
                                        timed_program_fault("launch", "request_error = {}"));
  EXPECT_EQ(result.faults_that_hit, 1U);
}

TEST(ProgramRuns, PartitionsAreAddedWithoutALink) {
  const RunResult result = run_programs(shell_application("echo up; sleep 3; kcat -L -t t -b $BOOTSTRAP_SERVERS") +
                                        timed_program_fault("1s", "add_partitions = { topic = 't', count = 2 }"));
  EXPECT_EQ(result.verdict, Verdict::held) << program_failure(result);
  EXPECT_THAT(printed_by(result, "app-1"), testing::Contains(HasSubstr("with 3 partitions")));
}

TEST(ProgramRuns, EachProcessHasItsOwnRandomBytesAndOutputEntersTheTrace) {
  const auto run = [](const std::string& word) {
    return run_programs(shell_application("od -An -N8 -tx8 /dev/urandom; echo up " + word + "; sleep 2") + "replicas = 2\n" +
                        timed_program_fault("1s", "crash = { node = 'application(app/1)' }"));
  };
  const RunResult result = run("a");
  EXPECT_NE(printed_by(result, "app-1").at(0), printed_by(result, "app-2").at(0));
  EXPECT_NE(printed_by(result, "app-1").at(0), printed_by(result, "app-1").at(2));
  EXPECT_EQ(result.trace, run("a").trace);
  EXPECT_NE(result.trace, run("b").trace);
}

TEST(ProgramRuns, AMissingProgramOrDirectoryAndABranchAreErrors) {
  const auto error_key = [](const std::string& rest, const RunOptions& options = {}) {
    const auto result = run_scenario(program_scenario("[[application]]\nname = 'app'\n" + rest), options);
    return result ? "no error" : result.error().key;
  };
  EXPECT_EQ(error_key("command = ['no-such-program']"), "application \"app\".command");
  EXPECT_EQ(error_key("command = ['true']\ncheck = ['no-such-program']"), "application \"app\".check");
  EXPECT_EQ(error_key("command = ['true']\ndirectory = 'no-such-directory'"), "application \"app\".directory");
  RunOptions branched;
  branched.branches.push_back({1, 2});
  EXPECT_EQ(error_key("command = ['true']", branched), "application");
}

}  // namespace
}  // namespace squall::scenarios
