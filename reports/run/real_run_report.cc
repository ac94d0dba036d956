#include "reports/run/real_run_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/text.h"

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

}  // namespace

std::string real_target_text(const RunResult& result, bool brief) {
  if (!result.real) return {};
  const RealRun& real = *result.real;
  std::vector<std::string> exercised;
  for (const CheckResult& check : result.checks) {
    if (check.compared > 0) exercised.push_back(check.name);
  }
  std::string text = fmt::format("target {}: real processes, in real time\n", printable(real.target));
  text += brief || exercised.empty() ? fmt::format("  checks run     {} on client history\n", exercised.size())
                                     : wrapped_target_row("checks run", exercised);
  text += "  not run        checks that inspect nodes, server events or requests\n";
  std::vector<std::string> ignored{"the hardware profile", "its link latency"};
  ignored.insert(ignored.end(), real.ignored_settings.begin(), real.ignored_settings.end());
  text += wrapped_target_row("ignored", ignored);
  // No check knows whether a fault explains such an exit, so even the brief report shows it.
  const auto is_exit = [](const TimelineEntry& entry) { return entry.code == EntryCode::fatal_error; };
  if (const auto exit = std::ranges::find_if(result.timeline, is_exit); exit != result.timeline.end()) {
    text +=
        fmt::format("  server exits   {} not caused by the harness; the first at {} on {}: {}\n",
                    std::ranges::count_if(result.timeline, is_exit), show_time(exit->at), exit->node, printable(exit->text));
  }
  if (!real.kept_directory.empty()) text += fmt::format("  logs and data  {}\n", printable(real.kept_directory));
  return text + "\n";
}

Json real_target_json(const RunResult& result) {
  if (!result.real) return {};
  const RealRun& real = *result.real;
  Json json = Json::object({{"name", real.target}, {"option", real.option}, {"ignored", Json::array(real.ignored_settings)}});
  if (!real.kept_directory.empty()) json.add("directory", real.kept_directory);
  return json;
}

std::string repeat_command(std::string_view program, std::string_view scenario, std::uint64_t seed, std::string_view target) {
  return fmt::format("{} run --seed {} --target {} {}{}", shell_quoted(program), seed, shell_quoted(target),
                     scenario.starts_with('-') ? "-- " : "", shell_quoted(scenario));
}

}  // namespace squall::scenarios
