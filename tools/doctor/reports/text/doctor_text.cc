#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "tools/doctor/model/units.h"
#include "tools/doctor/reports/text/doctor_report.h"
#include "tools/doctor/reports/text/outlook_report.h"

namespace squall::reports {
namespace {

constexpr std::size_t doctor_line_width = 110;
constexpr std::size_t detailed_findings_max = 5;
constexpr std::size_t listed_symptoms_max = 8;
constexpr std::size_t doctor_list_lines_max = 15;

// Appends `text` after `lead`, escaped, and wrapped with a hanging indent. A command in backticks stays on one line.
void add_doctor_paragraph(std::string& out, std::string_view lead, std::string_view text) {
  const std::string safe = printable(text);
  out += lead;
  std::size_t column = lead.size();
  for (std::size_t start = 0; start < safe.size();) {
    const std::size_t end = std::min(safe.find(' ', safe[start] == '`' ? safe.find('`', start + 1) : start), safe.size());
    if (column > lead.size()) {
      const bool fits = column + 1 + (end - start) <= doctor_line_width;
      out += fits ? " " : "\n" + std::string(lead.size(), ' ');
      column = fits ? column + 1 : lead.size();
    }
    out.append(safe, start, end - start);
    column += end - start;
    start = end + 1;
  }
  out += '\n';
}

std::string doctor_score_text(std::optional<double> score) { return score ? std::to_string(std::llround(*score)) : "?"; }

void add_doctor_heading(std::string& out, const doctor::Report& report) {
  const doctor::Status status = report.status();
  out += fmt::format("{}: {}, health {}{}\n", name_of(status),
                     report.findings.empty() ? "no findings" : counted(report.findings.size(), "finding"),
                     report.score ? doctor_score_text(report.score) + "/100" : "unknown",
                     report.is_partial() ? " (incomplete data, see below)" : "");
  std::set<std::string_view> topics;
  for (const doctor::PartitionLoad& one : report.load) topics.insert(one.topic);
  const auto brokers = std::ranges::count_if(report.cluster.nodes, [](const auto& node) { return node.second.is_broker; });
  add_doctor_paragraph(
      out, "",
      fmt::format("{}, {}, {}, {}; {} of data from {}", counted(brokers, "broker"), counted(topics.size(), "topic"),
                  counted(report.load.size(), "partition"), counted(report.cluster.groups.size(), "group"),
                  doctor::duration_text(report.window.seconds()), fmt::join(report.sources, ", ")));
}

void add_doctor_findings(std::string& out, const doctor::Report& report, bool verbose) {
  bool was_detailed = true;
  std::size_t roots = 0;
  std::size_t lines = 0;
  for (std::size_t i = 0; i < report.findings.size(); ++i) {
    const doctor::Finding& one = report.findings[i];
    // The symptoms of one problem must not push another problem off the list.
    if (!verbose && (one.symptom_of ? i - *one.symptom_of > listed_symptoms_max : roots == doctor_list_lines_max)) {
      if (one.symptom_of) continue;
      break;
    }
    ++lines;
    const bool detailed = verbose || (!one.symptom_of && roots++ < detailed_findings_max);
    std::string notes{name_of(one.severity)};
    for (const auto& [verb, time_ms] : {std::pair{"began", one.since_ms}, std::pair{"ended", one.until_ms}}) {
      if (!time_ms) continue;
      notes += fmt::format(", {} {} ago", verb, doctor::duration_text(doctor::Window{*time_ms, report.window.to_ms}.seconds()));
    }
    if (const auto& topics = one.scope.topics; one.cause == "offline-partitions" && !topics.empty()) {
      notes += ", in " + (topics.size() == 1 ? "topic " + printable(topics.front()) : counted(topics.size(), "topic"));
    }
    if (one.symptom_of) notes += fmt::format(", probably caused by {}", *one.symptom_of + 1);
    out += fmt::format("{}{:>2}. {} {} ({})\n", detailed || was_detailed ? "\n" : "", i + 1, one.cause, printable(one.subject),
                       notes);
    was_detailed = detailed;
    if (!detailed) continue;
    if (one.until_ms)
      out += "    This has ended. The description and evidence are from that time; the remedy applies if it recurs.\n";
    add_doctor_paragraph(out, "    ", one.summary);
    for (const doctor::Evidence& evidence : one.evidence) add_doctor_paragraph(out, "    - ", evidence.text);
    if (!one.changed_with.empty()) out += "    No cause was found. These series changed at the same time:\n";
    for (const doctor::Evidence& change : one.changed_with) add_doctor_paragraph(out, "    - ", change.text);
    add_doctor_paragraph(out, "    remedy: ", one.remedy);
  }
  if (lines < report.findings.size()) {
    out += fmt::format("    and {} more; --verbose prints all\n", report.findings.size() - lines);
  }
}

void add_doctor_limits(std::string& out, const doctor::Report& report, bool verbose) {
  if (!report.blind_spots.empty()) out += "\nnot seen\n";
  for (std::size_t i = 0; i < report.blind_spots.size(); ++i) {
    if (!verbose && i == doctor_list_lines_max) {
      out += fmt::format("  and {} more; --verbose prints all\n", report.blind_spots.size() - i);
      break;
    }
    add_doctor_paragraph(out, "  - ", report.blind_spots[i].what + ": " + report.blind_spots[i].why);
  }
  std::map<std::string_view, std::vector<std::string_view>> causes_by_reason;
  for (const doctor::SkippedCause& one : report.not_judged) causes_by_reason[one.why].emplace_back(one.cause);
  if (!causes_by_reason.empty()) out += "\nnot judged\n";
  for (const auto& [why, causes] : causes_by_reason) {
    add_doctor_paragraph(out, "  - ", fmt::format("{}: {}", fmt::join(causes, ", "), why));
  }
}

}  // namespace

std::string doctor_text(const doctor::Report& report, bool verbose) {
  std::string out;
  add_doctor_heading(out, report);
  add_doctor_findings(out, report, verbose);
  out += "\nhealth\n";
  for (const doctor::HealthComponent& one : report.components) {
    add_doctor_paragraph(out, fmt::format("  {:<14}{:>3}  ", one.name, doctor_score_text(one.score)), one.detail);
  }
  out += "\noutlook\n";
  for (const auto& [label, text] : outlook_lines(report, verbose)) {
    add_doctor_paragraph(out, fmt::format("  {:<9}", label), text);
  }
  add_doctor_limits(out, report, verbose);
  return out;
}

}  // namespace squall::reports
