#include "tools/squall/commands/server_log_option.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "sim/runner/hosted_result.h"
#include "sim/targets/hosted/log_levels.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/targets/process/target_choice.h"

namespace squall::tools {
namespace {

std::string server_log_in(const ProgramRecord& record, const std::string& otherwise) {
  const auto found = record.platform.find(scenarios::server_log_key);
  return found == record.platform.end() ? otherwise : found->second;
}

std::string compared_failures_text(const std::string& before, const std::string& now) {
  if (before == now) return now.empty() ? "neither run fails a check" : "both runs fail the same check, " + now;
  if (before.empty()) return now + " fails, although the original run failed no check";
  return fmt::format("the original failure ({}) did not occur{}", before, now.empty() ? "" : ", but " + now + " fails");
}

}  // namespace

std::string recorded_server_log(const ReplaySource& source) {
  return source.bundle && source.bundle->programs ? server_log_in(*source.bundle->programs, "") : "";
}

std::expected<std::string, std::string> server_log_of(const RunArguments& arguments, const scenarios::Scenario& scenario) {
  std::string text = fmt::format("{}", fmt::join(arguments.server_log, ","));
  if (text.empty() && arguments.replayed != nullptr) text = recorded_server_log(*arguments.replayed);
  if (text.empty()) return text;
  if (scenario.cluster.programs.empty()) {
    return std::unexpected("--server-log needs server programs; use --target kafka-sim:PATH or squall-sim");
  }
  // The run itself reports a program that is not installed.
  const scenarios::ProgramIdentity identity = scenarios::identify_programs(scenario);
  const auto levels = scenarios::ServerLogLevels::parse(text, identity.has_apache_kafka || identity.labels.empty());
  if (!levels) return std::unexpected(levels.error());
  if (!arguments.back.empty() && !levels->to_string().empty()) {
    return std::unexpected("--back is not available for a run with --server-log; use --until");
  }
  return levels->to_string();
}

std::expected<void, std::string> record_default_logging(const RunArguments& arguments, ReplaySource& source) {
  if (source.bundle) return {};
  const auto levels = server_log_of(arguments, source.scenario);
  if (!levels) return std::unexpected(levels.error());
  if (levels->empty()) return {};
  if (!arguments.until.empty()) {
    fmt::print(stderr, "--server-log may change the run, and a run that stops early is not compared with the original\n");
    return {};
  }
  fmt::print(stderr, "running with the default log levels first, to compare the two runs\n");
  scenarios::RunOptions options;
  options.seed = source.id.seed;
  const auto result = scenarios::run_scenario_on({}, source.scenario, options);
  if (!result) return std::unexpected(result.error().to_string());
  const ProgramRecord record{.check = std::string{result->findings.empty() ? "" : result->findings.front().check},
                             .inputs = result->hosted->inputs,
                             .platform = result->hosted->platform};
  source.bundle =
      Bundle{.id = source.id, .scenario_text = {}, .build = this_build(), .trace = result->trace, .programs = record};
  return {};
}

std::string server_log_verdict(const ProgramRecord& recorded, const ProgramRecord& replayed, bool is_same_trace) {
  const std::string before = server_log_in(recorded, "INFO");
  const std::string now = server_log_in(replayed, "INFO");
  if (before == now) return "";
  return fmt::format("with --server-log {} instead of {}, the trace hash {}; {}", now, before,
                     is_same_trace ? "matches: this is the same run" : "differs: this is a different run",
                     compared_failures_text(recorded.check, replayed.check));
}

}  // namespace squall::tools
