#include "raft/shell/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/files.h"
#include "core/log/recovery/opening.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/control_records.h"
#include "raft/quorum/quorum_state.h"

namespace squall::raft {
namespace {

using protocol::RecordBatchView;

constexpr std::uint64_t piece_bytes = std::uint64_t{1} << 18;
constexpr std::string_view restore_or_format =
    "restore the directory from a backup, or see `squall-broker repair-metadata --help`";

std::string ids_of(std::vector<NodeId> ids) {
  std::ranges::sort(ids);
  std::string text;
  for (const NodeId id : ids) text += fmt::format("{}{}", text.empty() ? "" : ",", id);
  return text;
}

// ---- quorum-state ----

MetadataLogResult<std::optional<ElectionState>> read_election(runtime::World& world, const MetadataLogOptions& options,
                                                              std::string& unmarked) {
  const std::string path = options.dir + "/" + std::string{quorum_state_name};
  const auto bytes = log::read_file(world, path);
  if (!bytes) return std::unexpected(disk_failure(path, "read", bytes.error()));
  if (!*bytes) return std::nullopt;
  const auto file = parse_quorum_state(as_text(**bytes));
  if (!file) {
    return std::unexpected(
        fmt::format("{}: {}; restore the file from a backup, because a node that has lost its vote could vote twice, or run "
                    "`squall-broker repair-metadata`",
                    path, file.error()));
  }
  if (file->data_version == 0 && !file->voters.empty() && !options.static_voters.empty()) {
    std::vector<NodeId> configured;
    for (const Voter& voter : options.static_voters.voters()) configured.push_back(voter.key.id);
    if (ids_of(configured) != ids_of(file->voters)) {
      return std::unexpected(fmt::format(
          "{}: the voters are {}, but controller.quorum.voters lists {}; restore the previous setting. On a node that is only "
          "a broker you may instead move {} out of the log directory, if it is left over from a mistaken start or an old "
          "quorum",
          path, ids_of(file->voters), ids_of(configured), options.dir));
    }
  }
  if (!file->is_marked) unmarked = as_text(**bytes);
  return file->election;
}

// ---- snapshots ----

// Removes unfinished files; the ids of the snapshots, by offset.
MetadataLogResult<std::vector<OffsetAndEpoch>> tidy(runtime::World& world, const std::string& dir, bool& is_repairing) {
  const auto entries = world.list(dir);
  if (!entries) return std::unexpected(disk_failure(dir, "list", entries.error()));
  std::vector<OffsetAndEpoch> ids;
  for (const auto& entry : *entries) {
    if (entry.is_directory) continue;
    const std::string path = dir + "/" + entry.name;
    if (entry.name == failed_truncation_name) {
      reached<"metadata: a start finds that corruption blocked a truncation">();
      return std::unexpected(fmt::format("{}: corruption keeps the metadata log from being truncated to the leader's; {}", path,
                                         restore_or_format));
    }
    is_repairing = is_repairing || entry.name == repair_marker_name;
    const bool unfinished = entry.name.ends_with(part_suffix) ||
                            entry.name.ends_with(std::string{checkpoint_suffix} + std::string{log::deleted_suffix});
    if (unfinished) {
      reached<"metadata: a start removes what is left of a snapshot">();
      if (const auto removed = log::remove_if_exists(world, path); !removed) {
        return std::unexpected(disk_failure(path, "remove", removed.error()));
      }
    } else if (entry.name.ends_with(checkpoint_suffix)) {
      const auto id = parse_snapshot_file_name(entry.name);
      if (!id) {
        return std::unexpected(fmt::format(
            "{}: a snapshot must be named <20-digit offset>-<10-digit epoch>.checkpoint; restore its name, or move it away",
            path));
      }
      ids.push_back(*id);
    }
  }
  std::ranges::sort(ids, {}, &OffsetAndEpoch::offset);
  for (std::size_t i = 1; i < ids.size(); ++i) {
    if (ids[i - 1].offset < ids[i].offset && ids[i - 1].epoch <= ids[i].epoch) continue;
    return std::unexpected(
        fmt::format("{}/{}: conflicts with the snapshot {}; move away the one that does not belong to this log", dir,
                    snapshot_file_name(ids[i]), snapshot_file_name(ids[i - 1])));
  }
  return ids;
}

struct ReadSnapshot {
  StoredSnapshot stored;
  SnapshotHead head;
};

MetadataLogResult<std::vector<ReadSnapshot>> read_snapshots(runtime::World& world, const std::string& dir, bool& is_repairing) {
  const auto ids = tidy(world, dir, is_repairing);
  if (!ids) return std::unexpected(ids.error());
  std::vector<ReadSnapshot> all;
  for (const OffsetAndEpoch id : *ids) {
    const std::string path = dir + "/" + snapshot_file_name(id);
    const auto file = world.open(path, runtime::OpenMode::read);
    if (!file) return std::unexpected(disk_failure(path, "open", file.error()));
    const auto size = (*file)->size();
    if (!size) return std::unexpected(disk_failure(path, "read", size.error()));
    auto head = read_snapshot_file(world, **file, path, id.epoch, {});
    if (!head) return std::unexpected(std::move(head.error().what));
    const Snapshot snapshot{.id = id, .size_bytes = static_cast<std::int64_t>(*size)};
    all.push_back({{snapshot, head->last_timestamp_ms}, std::move(*head)});
  }
  return all;
}

// ---- the log ----

// Finishes the install that a crash cut short, if there is one; see MetadataLog::install.
MetadataLogResult<void> finish_install(runtime::World& world, log::Log& log, const std::string& dir) {
  const auto entries = world.list(dir);
  if (!entries) return std::unexpected(disk_failure(dir, "list", entries.error()));
  for (const auto& entry : *entries) {
    const auto id = parse_snapshot_file_name(entry.name, install_suffix);
    if (!id) continue;
    reached<"metadata: a start finishes the install of a snapshot">();
    const std::string path = dir + "/" + entry.name;
    if (const auto whole = read_snapshot_file(world, path, id->epoch, {}); !whole) return std::unexpected(whole.error().what);
    if (const auto done = log.truncate_fully_and_start_at(id->offset); !done) {
      return std::unexpected(log_failure(dir, "truncate", done.error()));
    }
    if (auto named = rename_durably(world, path, dir + "/" + snapshot_file_name(*id)); !named) return named;
  }
  return {};
}

// Whether the snapshot was to take the place of the log, as Kafka tells it: it is ahead of all that the log has.
bool replaces(const log::Log& log, OffsetAndEpoch newest) {
  if (newest.offset > log.log_end_offset()) return true;
  return log.log_start_offset() < log.log_end_offset() && log.latest_epoch() != no_epoch && log.latest_epoch() < newest.epoch;
}

MetadataLogResult<void> settle_log(log::Log& log, const std::string& dir, std::optional<OffsetAndEpoch> newest) {
  if (newest && replaces(log, *newest)) {
    reached<"metadata: a start finds a snapshot that is ahead of the log">();
    if (const auto done = log.truncate_fully_and_start_at(newest->offset); !done) {
      return std::unexpected(log_failure(dir, "truncate", done.error()));
    }
  }
  if (newest && newest->offset > log.log_start_offset()) {
    const LeaderEpoch last = log.epoch_at(newest->offset - 1);
    if (last != no_epoch && last != newest->epoch) {
      return std::unexpected(
          fmt::format("{}/{}: its name has epoch {}, but the log has epoch {} at that offset; move the file away if it does "
                      "not belong to this log",
                      dir, snapshot_file_name(*newest), newest->epoch, last));
    }
  }
  // Apache Kafka checkpoints no start of this log. It drops the epochs below that start, which may be inside a segment.
  const auto epochs = log.leader_epochs();
  if (newest && !epochs.empty() && epochs.front().start <= std::min(newest->offset, log.log_end_offset())) {
    if (const auto moved = log.advance_log_start(epochs.front().start); !moved) {
      return std::unexpected(log_failure(dir, "free", moved.error()));
    }
  }
  const Offset start = log.log_start_offset();
  if (start > Offset{0} && (!newest || newest->offset < start)) {
    return std::unexpected(fmt::format("{}: the log starts at offset {}, and no snapshot covers the earlier records; {}", dir,
                                       start, restore_or_format));
  }
  if (const auto flushed = log.flush(); !flushed) return std::unexpected(log_failure(dir, "flush", flushed.error()));
  return {};
}

// Later steps read only the records after the snapshot. Without this, a leader could serve a log with a gap until the first
// scrub.
MetadataLogResult<void> delete_damage_below(runtime::World& world, log::Log& log, const std::string& dir, Offset snapshot_end) {
  const std::optional<log::Damage> damage = log::damage_of(log);
  if (!damage || damage->is_at_end() || damage->to <= log.log_start_offset() || damage->to > snapshot_end) return {};
  if (const auto moved = log.advance_log_start(snapshot_end); !moved) {
    return std::unexpected(log_failure(dir, "free", moved.error()));
  }
  if (const auto deleted = log.delete_old_segments(); !deleted)
    return std::unexpected(log_failure(dir, "free", deleted.error()));
  world.emit(runtime::EventName::log_repaired, {{"partition", metadata_log_name}, {"end", log.log_end_offset().value()}});
  return {};
}

MetadataLogResult<std::vector<EpochStart>> epochs_of(const log::Log& log, const std::string& dir) {
  const Offset start = log.log_start_offset();
  const Offset end = log.log_end_offset();
  std::vector<EpochStart> epochs;
  if (start == end) return epochs;
  for (const log::EpochStart& entry : log.leader_epochs()) {
    if (entry.start >= end) break;
    if (!epochs.empty() && entry.start <= start) epochs.clear();
    epochs.push_back({entry.epoch, std::max(entry.start, start)});
  }
  if (!epochs.empty() && epochs.front().start == start) return epochs;
  return std::unexpected(fmt::format("{}/{}: has no epoch for offset {}; delete it, and it will be rebuilt from the log", dir,
                                     log::epoch_checkpoint_name, start));
}

// Appends what one control batch says of the voters.
MetadataLogResult<void> read_batch(const RecordBatchView& batch, const std::string& dir, VoterHistory& voters) {
  const auto broken = [&](std::string_view why) {
    return std::unexpected(
        fmt::format("{}: the batch at offset {} is corrupt: {}; {}", dir, batch.base_offset(), why, restore_or_format));
  };
  if (const auto valid = batch.validate(); !valid) return broken(to_string(valid.error()));
  std::vector<VoterChange> changes;
  if (const auto read = read_voter_changes(batch, changes); !read) return broken(read.error());
  for (const VoterChange& change : changes) {
    if (const auto* version = std::get_if<std::int16_t>(&change.value)) {
      voters.append(change.offset, *version);
    } else {
      voters.append(change.offset, VoterSet{*std::get<VoterSetPtr>(change.value)});
    }
  }
  return {};
}

// Steps over the batches from `from` on, and checks each: what has been answered is refused when it is damaged, before this
// node takes part in anything. They are small and many, and a read may have to wait for another thread: so a piece at a time.
MetadataLogResult<void> read_voters(log::Log& log, const std::string& dir, Offset from, VoterHistory& voters) {
  const Offset end = log.log_end_offset();
  ByteBuffer bytes;
  while (from < end) {
    const auto read = log.read(from, {.max_bytes = piece_bytes, .upper_bound = end, .min_one_message = true});
    if (!read) return std::unexpected(log_failure(dir, "read", read.error()));
    const log::FileRange& range = read->range;
    const Offset before = from;
    if (range.bytes > 0) {
      bytes.resize(range.bytes);
      const auto got = runtime::pread_full(*range.file, bytes, range.position);
      if (!got) return std::unexpected(disk_failure(dir, "read", got.error()));
      protocol::BatchCursor cursor{ByteView{bytes}.first(*got)};
      RecordBatchView batch;
      while (cursor.next(batch) && batch.base_offset() <= from) {
        if (batch.last_offset() < from) continue;
        if (auto done = read_batch(batch, dir, voters); !done) return done;
        // The CRC does not cover the epoch.
        if (const LeaderEpoch epoch = log.epoch_at(from); epoch != no_epoch && epoch != batch.partition_leader_epoch()) {
          return std::unexpected(fmt::format("{}: the batch at offset {} has epoch {}, but {} has {}; {}", dir, from,
                                             batch.partition_leader_epoch(), log::epoch_checkpoint_name, epoch,
                                             restore_or_format));
        }
        from = batch.next_offset();
      }
    }
    if (from == before) {
      return std::unexpected(fmt::format("{}: there is no batch at offset {}; {}", dir, from, restore_or_format));
    }
  }
  return {};
}

void take_snapshot(const ReadSnapshot& newest, VoterHistory& voters) {
  const Offset last = newest.stored.snapshot.id.offset - 1;
  if (newest.head.voters) voters.sets.reset(last, std::make_shared<const VoterSet>(*newest.head.voters));
  voters.versions.reset(last, newest.head.kraft_version);
}

}  // namespace

std::string log_failure(std::string_view dir, std::string_view verb, log::LogError error) {
  if (error == log::LogError::corrupt_message) {
    return fmt::format("{}: cannot {} the metadata log: {}; {}", dir, verb, log::to_string(error), restore_or_format);
  }
  return fmt::format("{}: cannot {} the metadata log: {}; check the disk and the node's log output, then restart the node", dir,
                     verb, log::to_string(error));
}

MetadataLogResult<FoundOnDisk> restore(runtime::World& world, log::Log& log, const MetadataLogOptions& options) {
  if (log.quarantined()) {
    return std::unexpected(
        fmt::format("{}: the metadata log is {}: flushed records cannot be read, and the log was left unchanged; {}, if other "
                    "voters have the metadata",
                    options.dir, log.quarantined_why(), restore_or_format));
  }
  // This log is never compacted. A raised base offset in its last batch could pass the later checks if a snapshot covers it.
  if (log::take_doubtful_tail(log)) {
    return std::unexpected(fmt::format("{}: the last batches have corrupt offsets; {}", options.dir, restore_or_format));
  }
  // A crash may have come between a rename and the sync of the directory: what is read below must not be lost again.
  if (const auto synced = world.sync_dir(options.dir); !synced) {
    return std::unexpected(disk_failure(options.dir, "sync", synced.error()));
  }
  if (auto finished = finish_install(world, log, options.dir); !finished) return std::unexpected(std::move(finished.error()));
  std::string unmarked;
  auto election = read_election(world, options, unmarked);
  if (!election) return std::unexpected(std::move(election.error()));
  bool is_repairing = false;
  auto read = read_snapshots(world, options.dir, is_repairing);
  if (!read) return std::unexpected(std::move(read.error()));
  std::vector<ReadSnapshot>& all = *read;
  const ReadSnapshot* bootstrap = !all.empty() && all.front().stored.snapshot.id == bootstrap_snapshot ? &all.front() : nullptr;
  const ReadSnapshot* newest = all.empty() || &all.back() == bootstrap ? nullptr : &all.back();
  const auto newest_id = newest == nullptr ? std::nullopt : std::optional{newest->stored.snapshot.id};
  if (auto settled = settle_log(log, options.dir, newest_id); !settled) return std::unexpected(std::move(settled.error()));

  VoterHistory voters{options.static_voters, static_voters_version};
  if (bootstrap != nullptr && bootstrap->head.voters) {
    voters = VoterHistory{*bootstrap->head.voters, bootstrap->head.kraft_version};
  }
  if (newest != nullptr) take_snapshot(*newest, voters);
  const Offset from = newest == nullptr ? log.log_start_offset() : newest_id->offset;
  if (auto done = read_voters(log, options.dir, from, voters); !done) return std::unexpected(std::move(done.error()));
  if (auto done = delete_damage_below(world, log, options.dir, from); !done) return std::unexpected(std::move(done.error()));

  auto epochs = epochs_of(log, options.dir);
  if (!epochs) return std::unexpected(std::move(epochs.error()));
  std::vector<Snapshot> snapshots;
  std::vector<StoredSnapshot> stored;
  for (const ReadSnapshot& one : all) {
    snapshots.push_back(one.stored.snapshot);
    stored.push_back(one.stored);
  }
  return FoundOnDisk{
      .restored = {.election = *election,
                   .log = LogIndex{log.log_start_offset(), log.log_end_offset(), std::move(*epochs), std::move(snapshots)},
                   .voters = std::move(voters),
                   .committed = log.high_watermark(),
                   .is_repairing = is_repairing},
      .snapshots = std::move(stored),
      .unmarked_quorum_state = std::move(unmarked)};
}

}  // namespace squall::raft
