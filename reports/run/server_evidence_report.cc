#include "reports/run/server_evidence_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/json.h"
#include "sim/runner/hosted_result.h"

namespace squall::scenarios {
namespace {

using EvidenceRows = std::vector<std::pair<std::string, std::string>>;

void add_comparison_rows(const ComparedReplicas& replicas, EvidenceRows& rows) {
  std::string compared = "the replicas of " + counted(replicas.partitions, "partition");
  if (replicas.internal_partitions + replicas.compacted_partitions > 0) {
    compared += fmt::format(" ({} internal, {} by record after compaction)", replicas.internal_partitions,
                            replicas.compacted_partitions);
  }
  if (replicas.metadata_copies > 0) compared += ", and the metadata log on " + counted(replicas.metadata_copies, "server");
  if (replicas.partitions + replicas.metadata_copies > 0) rows.emplace_back("compared", compared);
  std::map<std::string_view, std::vector<std::string_view>> by_reason;
  for (const auto& one : replicas.omissions) by_reason[one.reason].emplace_back(one.subject);
  for (const auto& [reason, subjects] : by_reason) {
    const std::string more = subjects.size() > 1 ? fmt::format(" and {} more", subjects.size() - 1) : "";
    rows.emplace_back("not compared", fmt::format("{}{}: {}", subjects.front(), more, reason));
  }
}

EvidenceRows server_evidence_rows(const ServerEvidence& evidence) {
  EvidenceRows rows;
  if (evidence.replicas) add_comparison_rows(*evidence.replicas, rows);
  if (!evidence.replicas) rows.emplace_back("not compared", "the replicas' files: the run did not reach that step");
  rows.emplace_back("logged", fmt::format("{}, with {} and {}", counted(evidence.log_lines, "line"),
                                          counted(evidence.errors, "error"), counted(evidence.warnings, "warning")));
  std::map<std::string, std::vector<const ServerFailure*>> by_explanation;
  for (const ServerFailure& one : evidence.failures) by_explanation[one.explanation].push_back(&one);
  for (const auto& [explanation, failures] : by_explanation) {
    const ServerFailure& first = *failures.front();
    rows.emplace_back(
        counted(failures.size(), "failure"),
        fmt::format("{}; first at {}: {} {}", explanation.empty() ? "unexplained" : "permitted, as " + explanation,
                    show_time(first.at), first.node, first.what));
  }
  return rows;
}

Json compared_replicas_json(const ComparedReplicas& replicas) {
  const auto omission = [](const auto& one) { return Json::object({{"subject", one.subject}, {"reason", one.reason}}); };
  return Json::object({{"partitions", replicas.partitions},
                       {"internal_partitions", replicas.internal_partitions},
                       {"compacted_partitions", replicas.compacted_partitions},
                       {"metadata_copies", replicas.metadata_copies},
                       {"not_compared", Json::array(replicas.omissions, omission)}});
}

Json server_failure_json(const ServerFailure& failure) {
  return Json::object({{"at_s", seconds_json(failure.at)},
                       {"node", failure.node},
                       {"what", failure.what},
                       {"explanation", failure.explanation.empty() ? Json{} : Json(failure.explanation)}});
}

}  // namespace

std::string server_evidence_text(const RunResult& result) {
  if (!result.hosted) return "";
  std::string text = "server files and logs\n";
  for (const auto& [label, row] : server_evidence_rows(result.hosted->evidence)) {
    text += fmt::format("  {:<14} {}\n", label, printable(row));
  }
  return text + "\n";
}

Json server_evidence_json(const RunResult& result) {
  const ServerEvidence& evidence = result.hosted->evidence;
  const auto row = [](const auto& one) { return Json::object({{"label", one.first}, {"text", one.second}}); };
  return Json::object({{"replicas", evidence.replicas ? compared_replicas_json(*evidence.replicas) : Json{}},
                       {"log_lines", evidence.log_lines},
                       {"errors", evidence.errors},
                       {"warnings", evidence.warnings},
                       {"failures", Json::array(evidence.failures, server_failure_json)},
                       {"summary", Json::array(server_evidence_rows(evidence), row)}});
}

}  // namespace squall::scenarios
