#include "reports/junit.h"

#include <fmt/format.h>

#include <string_view>

namespace squall::reports {
namespace {

// XML 1.0 knows no control characters but three, not even escaped.
std::string xml_escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '&': out += "&amp;"; break;
      case '<': out += "&lt;"; break;
      case '>': out += "&gt;"; break;
      case '"': out += "&quot;"; break;
      case '\n': out += "&#10;"; break;
      default: out += static_cast<unsigned char>(c) < 0x20 && c != '\t' ? '?' : c;
    }
  }
  return out;
}

// With the branches that its id names behind it: servers take test cases of one name for one.
std::string seed_text(const RunKey& key) {
  const std::size_t at = key.id.rfind('@');
  return at == std::string::npos ? fmt::format("{}", key.seed) : key.id.substr(at + 1, key.id.rfind('#') - at - 1);
}

}  // namespace

std::string junit_report(std::span<const RunRow> runs, const std::function<std::string(const RunRow&)>& how_to_replay) {
  std::string cases;
  std::size_t count = 0;
  std::size_t failures = 0;
  double seconds = 0;
  for (std::size_t begin = 0; begin < runs.size();) {
    const std::string& scenario = runs[begin].key.scenario;
    std::string broken;
    std::size_t held = 0;
    double scenario_seconds = 0;
    for (; begin < runs.size() && runs[begin].key.scenario == scenario; ++begin) {
      const RunRow& run = runs[begin];
      scenario_seconds += run.wall_s;
      if (run.held()) {
        ++held;
        continue;
      }
      ++failures;
      broken += fmt::format(
          "  <testcase classname=\"scenarios\" name=\"{} seed {}\" time=\"{:.3f}\">\n"
          "    <failure type=\"{}\" message=\"{}\">{}</failure>\n  </testcase>\n",
          xml_escaped(scenario), xml_escaped(seed_text(run.key)), run.wall_s, xml_escaped(run.check), xml_escaped(run.what),
          xml_escaped(how_to_replay(run)));
    }
    if (held > 0) {
      ++count;
      cases += fmt::format("  <testcase classname=\"scenarios\" name=\"{}\" time=\"{:.3f}\"/>\n", xml_escaped(scenario),
                           scenario_seconds);
    }
    cases += broken;
    seconds += scenario_seconds;
  }
  return fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"squall\" tests=\"{}\" failures=\"{}\" time=\"{:.3f}\">\n{}"
      "</testsuite>\n",
      count + failures, failures, seconds, cases);
}

}  // namespace squall::reports
