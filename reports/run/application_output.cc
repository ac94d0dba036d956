#include "reports/run/application_output.h"

#include <fmt/format.h>

#include "base/plural.h"
#include "base/text.h"
#include "reports/run/json.h"

namespace squall::scenarios {

std::string application_text(const ApplicationReport& report) {
  constexpr std::size_t findings_max = 20;
  if (report.clients.empty()) return "";
  std::int64_t fetched = 0;
  for (const ClientTotals& client : report.clients) fetched += client.records_fetched;
  std::string text = fmt::format("application: {}, {} acknowledged, {} fetched; {}\n",
                                 counted(report.clients.size(), "client id"), counted(report.impact.records_acked, "record"),
                                 fetched, report.findings.empty() ? "no findings" : counted(report.findings.size(), "finding"));
  for (const ApplicationFinding& finding : std::span{report.findings}.first(std::min(report.findings.size(), findings_max))) {
    const FindingKindInfo& info = info_of(finding.kind);
    text += fmt::format("  {:<8} {}, client \"{}\": {}\n", to_string(info.level), info.name, printable(finding.client_id),
                        describe(finding));
    for (const std::string& line : finding.evidence) text += fmt::format("{:11}{}\n", "", printable(line));
    const std::int64_t hidden = finding.occurrences - std::ssize(finding.evidence);
    if (hidden > 0) text += fmt::format("{:11}and {} more\n", "", hidden);
    text += fmt::format("{:11}look at: {}\n", "", finding.setting);
  }
  if (report.findings.size() > findings_max)
    text += fmt::format("  and {} more: --json\n", report.findings.size() - findings_max);
  return text;
}

Json application_json(const ApplicationReport& report, const ImpactBounds& bounds) {
  const auto finding_json = [&](const ApplicationFinding& one) {
    return Json::object({{"name", info_of(one.kind).name},
                         {"level", to_string(info_of(one.kind).level)},
                         {"fails", fails_run(one.kind, bounds)},
                         {"client_id", one.client_id},
                         {"count", one.count},
                         {"summary", describe(one)},
                         {"first_at_s", seconds_json(one.first_at)},
                         {"evidence", Json::array(one.evidence)},
                         {"setting", one.setting}});
  };
  const auto client_json = [](const ClientTotals& one) {
    return Json::object({{"client_id", one.client_id},
                         {"requests", one.requests},
                         {"records_acked", one.records_acked},
                         {"records_fetched", one.records_fetched}});
  };
  return Json::object(
      {{"findings", Json::array(report.findings, finding_json)}, {"clients", Json::array(report.clients, client_json)}});
}

}  // namespace squall::scenarios
