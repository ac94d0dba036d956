#include "reports/run/real_run_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "reports/run/delay_lines.h"
#include "reports/run/json.h"
#include "sim/runner/cluster_episodes.h"
#include "sim/runner/hosted_result.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t target_text_width = 112;

std::string wrapped_target_row(std::string_view label, const std::vector<std::string>& words) {
  std::string text;
  std::string line = fmt::format("  {:<14}", label);
  for (const std::string& word : words) {
    if (line.size() + word.size() > target_text_width) {
      text += line + "\n";
      line = std::string(16, ' ');
    }
    line += " " + word + (&word == &words.back() ? "" : ",");
  }
  return text + line + "\n";
}

std::vector<std::string> exercised_checks(const RunResult& result) {
  std::vector<std::string> exercised;
  for (const CheckResult& check : result.checks) {
    if (check.compared > 0) exercised.push_back(check.name);
  }
  return exercised;
}

std::vector<std::string> inspecting_checks_not_run(const RunResult& result) {
  std::vector<std::string> names;
  for (const CheckInfo* check : checks_in_report_order()) {
    if (check->listed == Listed::with_inspector && std::ranges::count(result.checks, check->name, &CheckResult::name) == 0)
      names.emplace_back(check->name);
  }
  return names;
}

bool is_unrequested_exit(const TimelineEntry& entry) {
  return entry.code == EntryCode::fatal_error || entry.code == EntryCode::start_failed;
}

std::string server_process_rows(const RunResult& result, const std::string& kept_directory) {
  std::string text;
  // No check knows whether a fault explains such an exit, so even the brief report shows it.
  if (const auto exit = std::ranges::find_if(result.timeline, is_unrequested_exit); exit != result.timeline.end()) {
    text += fmt::format("  server exits   {} not caused by the harness; the first at {} on {}: {}\n",
                        std::ranges::count_if(result.timeline, is_unrequested_exit), show_time(exit->at), exit->node,
                        printable(exit->text));
  }
  if (!kept_directory.empty()) text += fmt::format("  logs and data  {}\n", printable(kept_directory));
  return text;
}

// A run that did not pass counts up to its last recovery. One injection may have an entry for each of its links or nodes.
void add_checked_counts(const RunResult& result, Json& json) {
  const bool has_passed = result.verdict == Verdict::held;
  std::int64_t episodes = has_passed ? 1 : 0;
  Instant checked_until = has_passed ? end_of_time : Instant{};
  for (const TimelineEntry& entry : result.timeline) {
    if (entry.text != episode_checked_text) continue;
    ++episodes;
    checked_until = std::max(checked_until, entry.at);
  }
  std::set<std::pair<Instant, std::string_view>> injections;
  for (const FaultEntry& fault : result.faults) {
    if (fault.effects > 0 && fault.injected_at < checked_until) injections.emplace(fault.injected_at, fault.kind);
  }
  json.add({{"episodes_checked", episodes}, {"faults_checked", injections.size()}});
}

}  // namespace

std::string real_target_text(const RunResult& result, bool brief) {
  if (!result.real) return {};
  const RealRun& real = *result.real;
  const std::vector<std::string> exercised = exercised_checks(result);
  std::string text = fmt::format("target {}: real processes, in real time\n", printable(real.target));
  text += brief || exercised.empty() ? fmt::format("  checks run     {} on client history\n", exercised.size())
                                     : wrapped_target_row("checks run", exercised);
  text += "  not run        checks that inspect nodes, server events or requests\n";
  std::vector<std::string> ignored{"the hardware profile", "its link latency"};
  ignored.insert(ignored.end(), real.ignored_settings.begin(), real.ignored_settings.end());
  text += wrapped_target_row("ignored", ignored);
  return text + server_process_rows(result, real.kept_directory) + "\n";
}

Json real_target_json(const RunResult& result) {
  if (!result.real) return {};
  const RealRun& real = *result.real;
  Json json = Json::object({{"name", real.target}, {"option", real.option}, {"ignored", Json::array(real.ignored_settings)}});
  if (!real.kept_directory.empty()) json.add("directory", real.kept_directory);
  return json;
}

std::string server_programs_text(const RunResult& result, bool brief) {
  if (!result.hosted) return {};
  const HostedResult& hosted = *result.hosted;
  const auto jvm = hosted.platform.find("JVM");
  std::string text = printable(fmt::format("server programs in virtual time: {}{}", fmt::join(hosted.programs, ", "),
                                           jvm == hosted.platform.end() ? "" : "; JVM " + jvm->second)) +
                     "\n";
  const std::size_t listed = std::min<std::size_t>(hosted.unfired_faults.size(), 10);
  for (const UnfiredFault& fault : std::span{hosted.unfired_faults}.first(listed))
    text += fmt::format("  never fired    {}: {}\n", printable(fault.name), fault.reason);
  if (const std::size_t more = hosted.unfired_faults.size() - listed; more > 0)
    text += fmt::format("  never fired    {} more; see --json\n", more);
  std::vector<std::string> exercised = exercised_checks(result);
  // An impact bound can fail without counting a comparison.
  for (const Finding& finding : result.findings) {
    if (std::ranges::count(exercised, finding.check) == 0) exercised.emplace_back(finding.check);
  }
  std::vector<std::string> not_run = brief ? std::vector<std::string>{} : inspecting_checks_not_run(result);
  not_run.push_back(fmt::format("{}checks that need the servers' internal state", brief ? "" : "other "));
  text +=
      wrapped_target_row("checks run", brief || exercised.empty() ? std::vector{std::to_string(exercised.size())} : exercised);
  text += wrapped_target_row("not run", not_run);
  std::vector<std::string> ignored{"CPU costs (computation takes no virtual time)"};
  ignored.insert(ignored.end(), hosted.ignored_settings.begin(), hosted.ignored_settings.end());
  text += wrapped_target_row("ignored", ignored);
  if (!hosted.ignored_remedy.empty()) text += fmt::format("{:17}{}\n", "", hosted.ignored_remedy);
  if (!hosted.thread_dumps.empty()) {
    text += fmt::format("  thread dumps   at the end of the log of {}{}\n", fmt::join(hosted.thread_dumps, ", "),
                        hosted.kept_directory.empty() ? "; --keep DIRECTORY keeps the logs" : "");
  }
  if (!result.findings.empty() && !brief) {
    std::string_view label = "last delays";
    for (const std::string& line : delay_lines(hosted.delays, result.findings.front().at))
      text += fmt::format("  {:<15}{}\n", std::exchange(label, ""), line);
  }
  return text + server_process_rows(result, hosted.kept_directory) + "\n";
}

Json server_programs_json(const RunResult& result) {
  const HostedResult& hosted = *result.hosted;
  const auto object_of = [](const std::map<std::string, std::string>& values) {
    Json object = Json::object();
    for (const auto& [name, value] : values) object.add(name, value);
    return object;
  };
  Json exits = Json::array();
  for (const TimelineEntry& entry : result.timeline) {
    if (!is_unrequested_exit(entry)) continue;
    exits.push_back(
        Json::object({{"at_s", seconds_json(entry.at.time_since_epoch())}, {"node", entry.node}, {"what", entry.text}}));
  }
  const auto unfired_json = [](const UnfiredFault& one) { return Json::object({{"name", one.name}, {"reason", one.reason}}); };
  Json json = Json::object({{"programs", Json::array(hosted.programs)},
                            {"platform", object_of(hosted.platform)},
                            {"checks_not_run", Json::array(inspecting_checks_not_run(result))},
                            {"ignored", Json::array(hosted.ignored_settings)},
                            {"unfired_faults", Json::array(hosted.unfired_faults, unfired_json)},
                            {"exits", std::move(exits)},
                            {"inputs", object_of(hosted.inputs)}});
  if (!result.applications) add_checked_counts(result, json);
  if (!hosted.ignored_remedy.empty()) json.add("ignored_remedy", hosted.ignored_remedy);
  if (!hosted.thread_dumps.empty()) json.add("thread_dumps", Json::array(hosted.thread_dumps));
  if (!hosted.delays.empty())
    json.add("delays",
             Json::array(delay_lines(hosted.delays, result.findings.empty() ? end_of_time : result.findings.front().at)));
  if (!hosted.kept_directory.empty()) json.add("directory", hosted.kept_directory);
  return json;
}

std::string repeat_command(std::string_view program, std::string_view scenario, std::uint64_t seed, std::string_view target,
                           std::string_view options) {
  return fmt::format("{} run --seed {} --target {} {}{}{}", shell_quoted(program), seed, shell_quoted(target), options,
                     scenario.starts_with('-') ? "-- " : "", shell_quoted(scenario));
}

}  // namespace squall::scenarios
