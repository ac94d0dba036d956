#include "sim/features/storage/nodes/storage_claims.h"

#include <algorithm>

#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/log_dir.h"
#include "core/log/directory/meta_properties.h"
#include "core/log/files.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/format.h"
#include "sim/features/storage/nodes/storage_waivers.h"

namespace squall::scenarios {

Subject StorageClaims::of_file(std::string_view path) const {
  if (server_ == no_node) return {.node = node_, .item = path};
  return path.ends_with(log::log_suffix) ? of_log(path.substr(0, path.rfind('/'))) : Subject{.server = server_, .item = path};
}

void StorageClaims::flushed(StoredLog& log, Offset end, std::string_view claim) const {
  const bool durable = log.is_durable(end);
  check_.expect(durable, "flush_not_durable", of_log(log.path()), "{} has {} durable up to {}, but {} requires {}", node_,
                log.path(), log.durable_end(), claim, end);
}

void StorageClaims::relies_on(sim::Disk& disk, const std::string& path, std::string_view moment) const {
  const sim::InodeRef file = disk.names().find(path);
  check_.expect(file == nullptr || file->image.size() == 0 || is_durable_file(disk, path), "file_not_durable", of_file(path),
                "{} {}, but {} is not durable", node_, moment, path);
}

void StorageClaims::renaming(sim::Disk& disk, const std::string& from, const std::string& to) const {
  const sim::InodeRef file = disk.names().find(from);
  if (file == nullptr || file->is_directory || to.ends_with(log::deleted_suffix)) return;
  if (to.contains(fmt::format("/{}/replaced-", raft::metadata_log_name))) return;  // nothing reads these files again
  check_.expect(file->image.durable_size() == file->image.size(), "renamed_unsynced", of_file(to),
                "{} renamed {} to {} before its content was durable", node_, from, to);
  if (!to.ends_with(raft::bootstrap_file_name)) return;
  // This file marks the directory as formatted.
  const std::string metadata = raft::metadata_log_path(log::parent_of(to));
  for (const std::string& name : entries_of(disk, metadata)) {
    if (name.ends_with(".checkpoint")) relies_on(disk, fmt::format("{}/{}", metadata, name), "finishes formatting");
  }
}

void StorageClaims::removed(sim::Disk& disk, const std::string& path) const {
  check_.expect(disk.names().is_durable(path), "removal_not_durable", of_file(path),
                "{} removed {}, but a power cut could bring it back", node_, path);
}

void StorageClaims::epoch_written(const StoredLog& log, LeaderEpoch epoch) const {
  relies_on(log.disk(), fmt::format("{}/{}", log.path(), log::partition_metadata_name), "appended a record");
  relies_on(log.disk(), fmt::format("{}/{}", log::parent_of(log.path()), log::meta_properties_name), "appended a record");
  const auto text = durable_content(log.disk(), fmt::format("{}/{}", log.path(), log::epoch_checkpoint_name));
  check_.expect(text && text->contains(fmt::format("\n{} ", epoch)), "epoch_not_durable", of_log(log.path()),
                "{} appended a record of epoch {} to {} before that epoch was durable in the checkpoint", node_, epoch,
                log.path());
}

void StorageClaims::truncated(const StoredLog& log, Offset end) const {
  check_.expect(log.are_removals_durable(), "truncation_not_durable", of_log(log.path()),
                "{} truncated {} to {}, but a power cut could undo that", node_, log.path(), end);
  const std::string directory = log::parent_of(log.path());
  const auto partition = log::parse_directory_name(std::string_view{log.path()}.substr(directory.size() + 1));
  if (!partition) return;
  const std::string key = fmt::format("\n{} {} ", partition->topic, partition->partition);
  const auto check = [&](std::string_view checkpoint, std::string_view what) {
    const auto bytes = log.disk().peek(fmt::format("{}/{}", directory, checkpoint));
    if (!bytes) return;
    std::string_view text = as_text(*bytes);
    const std::size_t line = text.find(key);
    if (line == std::string_view::npos) return;
    text.remove_prefix(line + key.size());
    const Offset stored{log::parse_number<std::int64_t>(text.substr(0, text.find('\n'))).value_or(0)};
    check_.expect(stored <= end, "checkpoint_past_end", of_log(log.path()),
                  "{} truncated {} to {}, but its checkpoint still has the {} {}", node_, log.path(), end, what, stored);
  };
  check(log::recovery_point_checkpoint_name, "recovery point");
  check(log::log_start_checkpoint_name, "log start");
}

void StorageClaims::recovered(sim::Disk& disk, const std::string& path, bool has_truncated) const {
  check_.expect(disk.names().is_durable(path), "directory_not_durable", of_log(path),
                "{} recovered {}, but a power cut could remove it", node_, path);
  if (!has_truncated) return;
  // Either the last segment was truncated, or whole segments after it were deleted.
  std::string last;
  std::string deleted;
  for (const std::string& name : entries_of(disk, path)) {
    if (name.ends_with(".log")) last = name;
    if (name.ends_with(".log.deleted")) deleted = name.substr(0, name.size() - log::deleted_suffix.size());
  }
  if (deleted > last) return removed(disk, fmt::format("{}/{}", path, deleted));
  check_.expect(last.empty() || disk.names().find(fmt::format("{}/{}", path, last))->image.is_synced(), "torn_end_not_durable",
                of_log(path), "{} removed the torn end of {}, but a power cut could undo that", node_, path);
}

// An earlier process may have died between a truncation and its sync.
void StorageClaims::starts_using(sim::Disk& disk, const std::string& path) const {
  std::string last;
  for (const std::string& name : entries_of(disk, path)) {
    if (name.ends_with(".log")) last = name;
  }
  if (last.empty()) return;
  const sim::InodeRef file = disk.names().find(fmt::format("{}/{}", path, last));
  check_.expect(file->rewrites == 0 || file->image.is_synced(), "last_segment_unsynced", of_log(path),
                "{} uses the recovered log {}, but a power cut could still change its last segment", node_, path);
}

void StorageClaims::reported_diverged_copies(std::string_view partition, std::size_t copies, Offset to) {
  check_.expect(copies > 1, "false_diverged_copies", of_log(partition), "{} reports diverged copies of {}, but has {}", node_,
                partition, copies);
  diverged_.emplace(partition, to);
}

void StorageClaims::reported_unknown_loss(std::string_view partition, bool lacks_directory) {
  if (lacks_directory) unknown_losses_.emplace(partition);
  if (check_.skips("false_outdated_copy", of_log(partition))) return;
  if (check_.skips("false_unknown_loss", of_log(partition))) return;
  check_.expect(unknown_losses_.contains(partition), "false_unknown_loss", of_log(partition),
                "{} reports a loss of unknown extent in {}, but has all its directories", node_, partition);
}

void StorageClaims::reported_damage(std::string_view partition, std::string_view reason, Offset to, Offset from) const {
  if (reason == "end-missing" && diverged_.contains({std::string{partition}, to})) return;
  // The leader has told the node the extent since.
  if ((reason == "directory-missing" || reason == "end-missing") && unknown_losses_.contains(partition)) return;
  Subject first = of_log(partition);
  const bool is_recopying = reason == "outdated" || reason == "directory-missing" || reason == "end-missing";
  if (const auto unread = read_errors_.find(partition); unread != read_errors_.end()) {
    SubjectRange& range = unread->second->scope.offsets;
    if (to.value() > range.from) from = std::max(from, Offset{range.from});
    // The broker replaces a log that it cannot repair in place, and then lacks all of it.
    if (from.value() < range.to && reason == "directory-missing") range = {};
  }
  first.offsets = {from.value(), from.value() + 1};
  if (is_recopying && check_.skips("false_outdated_copy", first)) return;
  if (check_.skips("false_damage_report", first)) return;  // the report may be true, so it is no anomaly
  check_.expect(false, "false_damage_report", first, "{} reports damage to {} ({}), but no fault has destroyed durable data",
                node_, partition, reason);
}

// A broker lists one range per log, which covers all its findings.
void StorageClaims::read_failed(std::string_view partition, Offset from, Offset to) {
  Subject unread = of_log(partition);
  unread.offsets = {from.value(), std::max(to, from + 1).value()};
  WaiverRecord*& waiver = read_errors_[std::string{partition}];
  if (waiver == nullptr)
    waiver = &check_.list().waivers().open(read_error_waiver, unread,
                                           {check_.list().now(), fmt::format("a disk fault made a read of {} fail", node_)});
  SubjectRange& range = waiver->scope.offsets;
  range = {std::min(range.from, unread.offsets.from), std::max(range.to, unread.offsets.to)};
}

void StorageClaims::may_copy_again(std::string_view partition) {
  check_.list().waivers().open(
      outdated_copy_waiver, of_log(partition),
      {check_.list().now(),
       fmt::format("a loss, a wipe or a change of replicas left {} without a shared compaction history", node_)});
}

void StorageClaims::repaired(std::string_view partition) {
  check_.list().waivers().close(outdated_copy_waiver, of_log(partition), check_.list().now());
  if (const auto waiver = read_errors_.extract(std::string{partition})) waiver.mapped()->until = check_.list().now();
}

void StorageClaims::opened(const StoredLog& log) const {
  const std::string marker = fmt::format("{}/{}", log::parent_of(log.path()), log::clean_shutdown_name);
  const sim::NameTree& names = log.disk().names();
  // The creation of a log syncs the marker's directory before the first record is written.
  const bool is_created = names.find(log.path()) != nullptr && names.is_durable(log.path());
  check_.expect(names.find(marker) == nullptr && (!is_created || names.is_durable(marker)), "marker_left", of_log(log.path()),
                "{} uses {}, but a power cut could leave the clean-shutdown marker in place", node_, log.path());
}

// The next start trusts the segments without reading them, and goes on from the last indexes and the last producer snapshot.
// Older indexes and snapshots are only hints, which an earlier process may have left unsynced.
void StorageClaims::stopped(sim::Disk& disk, const std::string& path) const {
  constexpr std::string_view moment = "wrote a clean-shutdown marker";
  if (disk.names().find(fmt::format("{}/{}", path, log::clean_shutdown_name)) == nullptr) return;
  for (const std::string& directory : entries_of(disk, path)) {
    if (!log::parse_directory_name(directory)) continue;
    const std::vector<std::string> names = entries_of(disk, fmt::format("{}/{}", path, directory));
    const auto check = [&](const std::string& name) {
      relies_on(disk, fmt::format("{}/{}/{}", path, directory, name), moment);
    };
    std::optional<Offset> last;
    std::string snapshot;
    for (const std::string& name : names) {
      if (name.ends_with(".snapshot")) snapshot = name;
      const auto parsed = log::parse_segment_file_name(name);
      if (!parsed || parsed->suffix != ".log") continue;
      last = parsed->base;
      check(name);
    }
    if (!last) continue;
    for (const std::string_view suffix : {".index", ".timeindex"}) check(log::segment_file_name(*last, suffix));
    check(std::string{log::epoch_checkpoint_name});
    if (!snapshot.empty()) check(snapshot);
  }
}

}  // namespace squall::scenarios
