#include "reports/run/server_evidence_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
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

void add_failure_rows(const std::vector<ServerFailure>& failures, std::string_view noun, EvidenceRows& rows) {
  // Each unexplained stack gets a row of its own.
  std::map<std::pair<std::string, std::string>, std::pair<const ServerFailure*, std::uint64_t>> kinds;
  for (const ServerFailure& one : failures)
    kinds.try_emplace({one.explanation, one.explanation.empty() ? one.exception.signature() : ""}, &one, 0)
        .first->second.second += one.count;
  for (const auto& [first, count] : std::views::values(kinds)) {
    const std::string status = !first->explanation.empty() ? "permitted, as " + first->explanation
                               : first->known_bug.empty()
                                   ? "unexplained"
                                   : fmt::format("unexplained, with the stack of the known bug \"{}\"", first->known_bug);
    rows.emplace_back(counted(count, noun),
                      fmt::format("{}; first at {}: {} {}", status, show_time(first->at), first->node, first->what));
  }
}

EvidenceRows server_evidence_rows(const ServerEvidence& evidence) {
  EvidenceRows rows;
  if (evidence.replicas) add_comparison_rows(*evidence.replicas, rows);
  if (!evidence.replicas) rows.emplace_back("not compared", "the replicas' files: the run did not reach that step");
  for (const auto& one : evidence.unaudited) rows.emplace_back("not checked", one.subject + ": " + one.reason);
  if (evidence.stored_segments)
    rows.emplace_back("tiering", counted(*evidence.stored_segments, "segment") + " seen in the store");
  rows.emplace_back("logged", fmt::format("{}, with {} and {}", counted(evidence.log_lines, "line"),
                                          counted(evidence.errors, "error"), counted(evidence.warnings, "warning")));
  add_failure_rows(evidence.failures, "failure", rows);
  add_failure_rows(evidence.exceptions, "exception", rows);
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

Json logged_exception_json(const LoggedException& exception) {
  return Json::object({{"type", exception.type}, {"message", exception.message}, {"stack", Json::array(exception.frames)}});
}

Json server_failure_json(const ServerFailure& failure) {
  return Json::object({{"at_s", seconds_json(failure.at)},
                       {"node", failure.node},
                       {"what", failure.what},
                       {"explanation", failure.explanation.empty() ? Json{} : Json(failure.explanation)},
                       {"count", failure.count},
                       {"exception", failure.exception.empty() ? Json{} : logged_exception_json(failure.exception)},
                       {"known_bug", failure.known_bug.empty() ? Json{} : Json(failure.known_bug)}});
}

}  // namespace

std::string leading_exception_type(const RunResult& result) {
  if (!result.hosted || !result.hosted->evidence.leading) return "";
  return printable(result.hosted->evidence.leading->exception.type);
}

std::string unexplained_exception_text(const RunResult& result) {
  if (!result.hosted) return "";
  const ServerEvidence& evidence = result.hosted->evidence;
  const auto found = std::ranges::find(evidence.exceptions, std::string{}, &ServerFailure::explanation);
  if (evidence.leading || found == evidence.exceptions.end()) return "";
  return fmt::format("at {}, {} {}", show_time(found->at), found->node, found->what);
}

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
                       {"exceptions", Json::array(evidence.exceptions, server_failure_json)},
                       {"first_finding", evidence.leading ? server_failure_json(*evidence.leading) : Json{}},
                       {"summary", Json::array(server_evidence_rows(evidence), row)}});
}

}  // namespace squall::scenarios
