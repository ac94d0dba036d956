#include "reports/sweep/junit.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "core/base/text.h"

namespace squall::reports {

// XML 1.0 cannot hold control characters or invalid UTF-8, even as character references.
std::string xml_escaped(std::string_view text) {
  std::string out;
  for (const char c : printable(text)) {
    switch (c) {
      case '&': out += "&amp;"; break;
      case '<': out += "&lt;"; break;
      case '>': out += "&gt;"; break;
      case '"': out += "&quot;"; break;
      default: out += c;
    }
  }
  return out;
}

namespace {

std::string details_xml(const JunitDetails& details) {
  std::string xml;
  for (const auto& [name, value] : details.properties) {
    xml += fmt::format("      <property name=\"{}\" value=\"{}\"/>\n", xml_escaped(name), xml_escaped(value));
  }
  if (!xml.empty()) xml = "    <properties>\n" + xml + "    </properties>\n";
  if (details.output.empty()) return xml;
  xml += "    <system-out>";
  for (std::string_view rest = details.output; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    xml += xml_escaped(line) + '\n';
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  }
  return xml + "</system-out>\n";
}

// With the branches that its id names behind it: servers take test cases of one name for one.
std::string seed_text(const RunKey& key) {
  const std::size_t at = key.id.rfind('@');
  return at == std::string::npos ? fmt::format("{}", key.seed) : key.id.substr(at + 1, key.id.rfind('#') - at - 1);
}

}  // namespace

std::string junit_report(std::span<const RunRow> runs, const std::function<std::string(const RunRow&)>& how_to_replay,
                         const DescribeCase& describe, std::span<const std::string> not_run) {
  const auto details = [&](const std::vector<const RunRow*>& of) { return describe ? details_xml(describe(of)) : ""; };
  std::string cases;
  std::size_t count = 0;
  std::size_t failures = 0;
  double seconds = 0;
  for (std::size_t begin = 0; begin < runs.size();) {
    const std::string& scenario = runs[begin].key.scenario;
    std::string broken;
    std::vector<const RunRow*> held;
    double scenario_seconds = 0;
    for (; begin < runs.size() && runs[begin].key.scenario == scenario; ++begin) {
      const RunRow& run = runs[begin];
      scenario_seconds += run.wall_s;
      if (run.held()) {
        held.push_back(&run);
        continue;
      }
      ++failures;
      broken += fmt::format(
          "  <testcase classname=\"scenarios\" name=\"{} seed {}\" time=\"{:.3f}\">\n"
          "    <failure type=\"{}\" message=\"{}\">{}</failure>\n{}  </testcase>\n",
          xml_escaped(scenario), xml_escaped(seed_text(run.key)), run.wall_s, xml_escaped(run.check), xml_escaped(run.what),
          xml_escaped(how_to_replay(run)), details({&run}));
    }
    if (!held.empty()) {
      ++count;
      const std::string body = details(held);
      cases += fmt::format("  <testcase classname=\"scenarios\" name=\"{}\" time=\"{:.3f}\"{}\n", xml_escaped(scenario),
                           scenario_seconds, body.empty() ? "/>" : ">\n" + body + "  </testcase>");
    }
    cases += broken;
    seconds += scenario_seconds;
  }
  for (const std::string& scenario : not_run) {
    cases += fmt::format(
        "  <testcase classname=\"scenarios\" name=\"{}\">\n"
        "    <skipped message=\"the sweep stopped before this scenario had a run\"/>\n  </testcase>\n",
        xml_escaped(scenario));
  }
  const std::string skipped = not_run.empty() ? "" : fmt::format(" skipped=\"{}\"", not_run.size());
  return fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"squall\" tests=\"{}\" failures=\"{}\"{} "
      "time=\"{:.3f}\">\n{}"
      "</testsuite>\n",
      count + failures + not_run.size(), failures, skipped, seconds, cases);
}

}  // namespace squall::reports
