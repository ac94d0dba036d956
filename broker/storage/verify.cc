#include "broker/storage/verify.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/json.h"
#include "core/base/text.h"
#include "core/log/files.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/quorum_state.h"
#include "raft/shell/flushed_offset.h"
#include "raft/shell/format.h"
#include "raft/shell/snapshot_file.h"

namespace squall::broker {
namespace {

using log::VerifyFinding;
using log::VerifyReport;
using VerifySeverity = VerifyFinding::Severity;

constexpr std::string_view metadata_remedy =
    "restore the directory from a backup, or see `squall-broker repair-metadata --help`";

void add_metadata_finding(VerifyReport& report, std::string_view problem, const std::string& path, std::string detail) {
  report.findings.push_back(
      {.problem = std::string{problem}, .path = path, .detail = std::move(detail), .remedy = std::string{metadata_remedy}});
}

void verify_snapshot(runtime::World& world, const std::string& path, LeaderEpoch epoch, VerifyReport& report) {
  const auto file = world.open(path, runtime::OpenMode::read);
  if (!file && file.error() == runtime::IoError::not_found) return;
  if (!file) return report.add_unreadable(path, file.error());
  const auto head = raft::read_snapshot_file(world, **file, path, epoch, {});
  if (head) return;
  if (head.error().cause == raft::UnreadableSnapshot::Cause::disk)
    return report.add_unreadable(path, runtime::IoError::io_failure);
  // The message has the form "<path>: <problem>; <remedy>".
  std::string_view problem = head.error().what;
  if (problem.starts_with(path + ": ")) problem.remove_prefix(path.size() + 2);
  add_metadata_finding(report, "bad-snapshot", path, std::string{problem.substr(0, problem.find("; "))});
}

void verify_metadata_files(runtime::World& world, const std::string& log_dir, VerifyReport& report) {
  verify_snapshot(world, log_dir + "/" + std::string{raft::bootstrap_file_name}, LeaderEpoch{0}, report);
  const std::string dir = raft::metadata_log_path(log_dir);
  const auto entries = world.list(dir);
  if (!entries) return;  // the node has never run, or the check of the logs has reported it
  std::optional<Offset> log_start;
  Offset covered{0};
  for (const runtime::DirectoryEntry& entry : *entries) {
    const auto segment = log::parse_segment_file_name(entry.name);
    if (segment && segment->suffix == log::log_suffix && !log_start) log_start = segment->base;
    for (const std::string_view suffix : {raft::checkpoint_suffix, raft::install_suffix}) {
      const auto id = raft::parse_snapshot_file_name(entry.name, suffix);
      if (!id) continue;
      verify_snapshot(world, dir + "/" + entry.name, id->epoch, report);
      covered = std::max(covered, id->offset);
    }
  }
  if (log_start > covered) {
    add_metadata_finding(report, "snapshot-missing", dir, "no snapshot covers the records before the log");
    report.findings.back().from = covered;
    report.findings.back().to = log_start;
  }
  const std::string path = dir + "/" + std::string{raft::quorum_state_name};
  const auto bytes = log::read_file(world, path);
  if (!bytes) return report.add_unreadable(path, bytes.error());
  if (!*bytes) return;
  const auto state = raft::parse_quorum_state(as_text(**bytes));
  if (!state) add_metadata_finding(report, "bad-quorum-state", path, state.error());
}

// A voter may have acknowledged its log up to `flushed-offset`, so a flaw below that is no torn write.
void apply_flushed_offset(runtime::World& world, const std::string& log_dir, log::OffsetCheckpoint& points,
                          VerifyReport& report) {
  const std::string dir = raft::metadata_log_path(log_dir);
  const auto entries = world.list(dir);
  if (!entries) return;
  const std::string path = dir + "/" + std::string{raft::flushed_offset_name};
  const auto bytes = log::read_file(world, path);
  if (!bytes) return report.add_unreadable(path, bytes.error());
  const std::optional<ByteBuffer>& content = *bytes;
  if (!content) return;
  const auto flushed = raft::parse_flushed_offset(*content);
  if (!flushed) {
    report.findings.push_back(
        {.problem = "bad-checkpoint", .path = path, .remedy = "delete this file; the node creates it again"});
    return;
  }
  const log::TopicPartition name{std::string{raft::metadata_topic_name}, PartitionIndex{0}};
  const auto election = log::read_file(world, dir + "/" + std::string{raft::quorum_state_name}).value_or(std::nullopt);
  const auto state = raft::parse_quorum_state(election ? as_text(*election) : "");
  if (state && !state->is_marked) {
    points.erase(name);  // Kafka has run here since, and updates neither
    return;
  }
  const auto replaces_log = [&](const runtime::DirectoryEntry& entry) {
    return raft::parse_snapshot_file_name(entry.name) >= flushed ||
           raft::parse_snapshot_file_name(entry.name, raft::install_suffix) >= flushed;
  };
  if (std::ranges::any_of(*entries, replaces_log)) return;
  Offset& point = points.try_emplace(name, flushed->offset).first->second;
  point = std::max(point, flushed->offset);
}

std::string_view severity_name(VerifySeverity severity) {
  if (severity == VerifySeverity::note) return "note";
  return severity == VerifySeverity::error ? "error" : "unreadable";
}

std::string finding_text(const VerifyFinding& finding) {
  std::string text = fmt::format("{}: {}: {}", severity_name(finding.severity), finding.path, finding.problem);
  if (finding.position) text += fmt::format(" at byte {}", *finding.position);
  if (finding.from && finding.to > finding.from) {
    text += fmt::format(", offsets {} to {}", *finding.from, finding.to.value_or(Offset{0}) - 1);
  } else if (finding.from) {
    text += fmt::format(", at offset {}", *finding.from);
  }
  if (!finding.detail.empty()) text += fmt::format(" ({})", finding.detail);
  return fmt::format("{}\n  remedy: {}\n", printable(text), finding.remedy);
}

template <class T>
Json json_or_null(const std::optional<T>& value) {
  return value ? Json{*value} : Json{};
}

}  // namespace

VerifyReport verify_node(runtime::World& world, const BrokerConfig& config) {
  std::vector<std::string> dirs = config.is_broker ? config.log_dirs : std::vector<std::string>{};
  if (std::ranges::find(dirs, config.metadata_log_dir) == dirs.end()) dirs.push_back(config.metadata_log_dir);
  VerifyReport report;
  log::verify_log_dirs(world, dirs, report, [&](const std::string& dir, log::OffsetCheckpoint& points) {
    if (dir == config.metadata_log_dir) apply_flushed_offset(world, dir, points, report);
  });
  const std::string metadata = raft::metadata_log_path(config.metadata_log_dir);
  bool is_in_use = false;
  for (VerifyFinding& finding : report.findings) {
    is_in_use = is_in_use || finding.problem == "in-use";
    // The metadata log is not repaired like a partition.
    const bool is_metadata = finding.path == metadata || finding.path.starts_with(metadata + "/");
    if (is_metadata && finding.from && finding.severity == VerifySeverity::error) finding.remedy = metadata_remedy;
  }
  if (!is_in_use) verify_metadata_files(world, config.metadata_log_dir, report);
  return report;
}

std::string verify_report_text(const VerifyReport& report) {
  std::string text;
  for (const VerifyFinding& finding : report.findings) text += finding_text(finding);
  return text + fmt::format("logs: {}, segments: {}, batches: {}, bytes: {}; errors: {}, unreadable: {}, notes: {}\n",
                            report.logs, report.segments, report.batches, report.bytes, report.count(VerifySeverity::error),
                            report.count(VerifySeverity::unreadable), report.count(VerifySeverity::note));
}

std::string verify_report_json(const VerifyReport& report) {
  const auto to_json = [](const VerifyFinding& finding) {
    return Json::object({{"severity", severity_name(finding.severity)},
                         {"problem", finding.problem},
                         {"path", finding.path},
                         {"position", json_or_null(finding.position)},
                         {"from", json_or_null(finding.from)},
                         {"to", json_or_null(finding.to)},
                         {"detail", finding.detail},
                         {"remedy", finding.remedy}});
  };
  const Json all = Json::object({{"logs", report.logs},
                                 {"segments", report.segments},
                                 {"batches", report.batches},
                                 {"bytes", report.bytes},
                                 {"findings", Json::array(report.findings, to_json)}});
  return all.dump() + "\n";
}

int verify_exit_code(const VerifyReport& report) {
  if (report.count(VerifySeverity::unreadable) > 0) return static_cast<int>(ExitCode::storage_failed);
  return report.count(VerifySeverity::error) > 0 ? static_cast<int>(ExitCode::check_failed) : 0;
}

}  // namespace squall::broker
