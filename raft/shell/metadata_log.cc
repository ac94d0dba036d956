#include "raft/shell/metadata_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/damage/damage.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "core/log/segment/batch_scanner.h"
#include "core/protocol/framing.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/cost.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/quorum_state.h"
#include "raft/shell/last_vote.h"
#include "raft/shell/metadata_log_state.h"
#include "raft/shell/record_batches.h"

namespace squall::raft {
namespace {

using protocol::RecordBatchView;

// `range` without the batch that it may cut at its end: only if it was the limit that ended it.
MetadataLogResult<log::FileRange> whole_batches(log::FileRange range, std::uint64_t bytes_max, const std::string& dir) {
  if (range.bytes == 0 || range.bytes < bytes_max) return range;
  log::BatchScanner scanner{*range.file, range.position, range.position + range.bytes};
  log::BatchInfo info;
  std::uint64_t end = range.position;
  while (true) {
    const auto more = scanner.next(info);
    if (!more && more.error().code == log::LogError::storage_error)
      return std::unexpected(log_failure(dir, "read", log::LogError::storage_error));
    if (!more || !*more) break;
    end = info.position + info.bytes;
  }
  range.bytes = end - range.position;
  if (range.bytes == 0) return std::unexpected(log_failure(dir, "read", log::LogError::corrupt_message));
  return range;
}

MetadataLogResult<log::FileRange> read_whole_batches(log::Log& log, Offset from, Offset end, std::uint64_t bytes_max,
                                                     const std::string& dir) {
  const auto read = log.read(from, {.max_bytes = bytes_max, .upper_bound = end, .min_one_message = true});
  if (read) return whole_batches(read->range, bytes_max, dir);
  if (read.error() == log::LogError::offset_out_of_range) return log::FileRange{};
  return std::unexpected(log_failure(dir, "read", read.error()));
}

// No CRC covers a batch's epoch. A replica rejects a wrong one only once its log has reached the leader's epoch.
bool has_wrong_epoch(const log::Log& log, const log::FileRange& range, Offset from) {
  log::BatchScanner scanner{*range.file, range.position, range.position + range.bytes};
  for (log::BatchInfo batch; log.epoch_at(from - 1) != log.latest_epoch() && scanner.next(batch).value_or(false);) {
    if (const LeaderEpoch epoch = log.epoch_at(from); epoch != no_epoch && epoch != batch.leader_epoch) return true;
    from = batch.next_offset();
  }
  return false;
}

// Kafka or an earlier release has run here, and may have truncated the log without lowering `flushed-offset`. Kafka does not
// update the recovery point either. The mark comes last, so that a crash repeats these steps.
MetadataLogResult<void> take_over_directory(runtime::World& world, log::Log& log, FlushedOffset& flushed,
                                            const std::string& dir, std::string quorum_state) {
  if (flushed.value()) {
    if (const auto damage = log::damage_of(log); damage && damage->kind == log::DamageKind::end_missing)
      log::forget_damage(log);
    if (auto discarded = flushed.discard(); !discarded) return discarded;
  }
  const std::string path = dir + "/" + std::string{quorum_state_name};
  const auto written = log::write_file_atomically(world, path, as_bytes(mark_quorum_state(std::move(quorum_state))));
  if (written || written.error() == runtime::IoError::no_space) return {};
  return std::unexpected(disk_failure(path, "write", written.error()));
}

// Handles a `quorum-state` that is missing or was rolled back. `has_acknowledged` says that the node is a voter with peers.
MetadataLogResult<void> recover_election(runtime::World& world, const std::string& dir, const FlushedOffset& last_vote,
                                         bool has_acknowledged, Restored& restored) {
  const auto recover = [&](std::string_view name, std::string_view text, std::string_view reason) -> MetadataLogResult<void> {
    const std::string path = fmt::format("{}/{}", dir, name);
    const auto written = log::write_file_atomically(world, path, as_bytes(text));
    if (!written) return std::unexpected(disk_failure(path, "write", written.error()));
    world.emit(runtime::EventName::checkpoint_ignored,
               {{"partition", metadata_log_name}, {"file", quorum_state_name}, {"reason", reason}});
    return {};
  };
  const VoterSet& voters = *restored.voters.sets.last().value;
  const LeaderEpoch log_epoch = restored.log.last().epoch;
  const auto vote = forgotten_vote(last_vote, restored.election);
  if (vote) restored.election = vote;
  // An epoch and its leader are stored before its records. If both files are older than the log, both may lack a vote. Two
  // leaders of one epoch need three voters.
  const ElectionState state = restored.election.value_or(ElectionState{});
  const bool is_behind_log =
      state.epoch < log_epoch || (state.epoch == log_epoch && state.leader == no_node && state.voted.id != no_node);
  if (is_behind_log && has_acknowledged && voters.size() > 2) {
    restored.is_repairing = true;
    return recover(
        repair_marker_name, "",
        "it is missing or older than the log, so this node does not vote until it has caught up with a leader; if no "
        "leader is elected, stop all voters, delete their repair-pending files, and start them together");
  }
  if (!vote) return {};
  return recover(quorum_state_name,
                 mark_quorum_state(encode_quorum_state(*vote, restored.voters.versions.last().value, voters)),
                 "it is missing or lacks this node's last vote, which is restored from the file last-vote");
}

}  // namespace

void keep_recovery_point(const std::shared_ptr<RecoveryPointKeeper>& keeper) {
  if (keeper->armed || keeper->stopping || keeper->log->recovery_point() <= keeper->kept) return;
  keeper->armed = true;
  keeper->world.spawn("metadata-recovery-point", [keeper] {
    RecoveryPointKeeper& own = *keeper;
    while (!own.stopping && own.log->recovery_point() > own.kept) {
      // A checkpoint lists every log of the directory. At a fixed interval, it would saturate a node with many partitions.
      constexpr std::size_t logs_per_interval = 1000;
      constexpr std::size_t intervals_max = 60;
      const auto intervals =
          static_cast<std::int64_t>(std::min(1 + (own.log->dir().size() / logs_per_interval), intervals_max));
      const Instant due = own.last ? *own.last + (intervals * recovery_point_interval) : own.world.now();
      if (own.stopped.wait_until(due, [&] { return own.stopping; })) break;
      const Offset point = own.log->recovery_point();
      own.last = own.world.now();
      if (!own.log->checkpoint_recovery_point()) break;  // its directory is offline, or it was closed: the next call tells
      own.kept = point;
    }
    own.armed = false;
  });
}

log::LogConfig metadata_log_config(std::int32_t segment_bytes, std::int64_t segment_ms) {
  log::LogConfig config;
  config.segment_bytes = segment_bytes;
  config.segment_ms = segment_ms;
  config.retention_ms = -1;
  config.retention_bytes = -1;
  config.survives_full_disk = true;
  config.exceeds_segment_bytes = true;
  return config;
}

MetadataLog::MetadataLog(std::unique_ptr<State> state) : state_{std::move(state)} {}

MetadataLog::~MetadataLog() {
  state_->keeper->stopping = true;
  state_->keeper->stopped.notify_all();
}

MetadataLogResult<std::unique_ptr<MetadataLog>> MetadataLog::open(runtime::World& world, std::shared_ptr<log::Log> log,
                                                                  MetadataLogOptions options) {
  SQUALL_ASSERT(log != nullptr, "a metadata log has a log");
  auto found = restore(world, *log, options);
  if (!found) return std::unexpected(std::move(found.error()));
  auto flushed = FlushedOffset::read(world, options.dir);
  if (!flushed) return std::unexpected(std::move(flushed.error()));
  if (!found->unmarked_quorum_state.empty()) {
    auto taken = take_over_directory(world, *log, *flushed, options.dir, std::move(found->unmarked_quorum_state));
    if (!taken) return std::unexpected(std::move(taken.error()));
  }
  if (const auto acknowledged = flushed->value(); acknowledged && *acknowledged > found->restored.log.last()) {
    return std::unexpected(
        fmt::format("{}: the metadata log ends at offset {}, but this voter had synced it up to {} in epoch {}; restore the "
                    "directory from a backup, or see `squall-broker repair-metadata --help`",
                    options.dir, log->log_end_offset(), acknowledged->offset, acknowledged->epoch));
  }
  auto last_vote = FlushedOffset::read(world, options.dir, last_vote_name);
  if (!last_vote) return std::unexpected(std::move(last_vote.error()));
  const bool has_acknowledged = flushed->value().has_value() || last_vote->value().has_value();
  if (auto recovered = recover_election(world, options.dir, *last_vote, has_acknowledged, found->restored); !recovered) {
    return std::unexpected(std::move(recovered.error()));
  }
  auto keeper = std::make_shared<RecoveryPointKeeper>(world, log);
  keep_recovery_point(keeper);
  return std::unique_ptr<MetadataLog>{new MetadataLog{std::unique_ptr<State>{new State{.world = world,
                                                                                       .log = std::move(log),
                                                                                       .options = std::move(options),
                                                                                       .restored = std::move(found->restored),
                                                                                       .snapshots = std::move(found->snapshots),
                                                                                       .parts = {},
                                                                                       .keeper = std::move(keeper),
                                                                                       .flushed_offset = std::move(*flushed),
                                                                                       .last_vote = std::move(*last_vote)}}}};
}

const Restored& MetadataLog::restored() const { return state_->restored; }
const std::string& MetadataLog::directory() const { return state_->options.dir; }

// ---- effects ----

MetadataLogResult<bool> MetadataLog::store(const ElectionState& election, std::int16_t kraft_version, const VoterSet& voters) {
  const std::string path = state_->options.dir + "/" + std::string{quorum_state_name};
  const std::string text = mark_quorum_state(encode_quorum_state(election, kraft_version, voters));
  const auto written = log::write_file_atomically(state_->world, path, as_bytes(text));
  if (!written && written.error() != runtime::IoError::no_space) {
    return std::unexpected(disk_failure(path, "write", written.error()));
  }
  if (written) state_->stored_election = election;
  if (written && voters.size() > 1 && election.voted.id != no_node) {
    if (auto copied = copy_election(); !copied) return std::unexpected(std::move(copied.error()));
  }
  return written.has_value();
}

MetadataLogResult<void> MetadataLog::copy_election() { return store_last_vote(state_->last_vote, state_->stored_election); }

MetadataLogResult<std::size_t> MetadataLog::append(MutableBytes batches) {
  State& state = *state_;
  const auto refuse = [&](std::string_view why) {
    return std::unexpected(fmt::format("{}: cannot append to the metadata log: {}; this is a bug in Squall, please report it",
                                       state.options.dir, why));
  };
  Offset next = state.log->log_end_offset();
  LeaderEpoch epoch = state.log->epoch_at(next - 1);  // the cache may have later epochs, from a failed append
  const auto segment_bytes = static_cast<std::size_t>(state.log->config().segment_bytes);
  std::vector<std::pair<std::size_t, LeaderEpoch>> pieces;  // of whole batches, none larger than a segment may be
  std::size_t piece = 0;
  protocol::BatchCursor cursor{batches};
  RecordBatchView batch;
  while (cursor.next(batch)) {
    if (batch.base_offset() != next)
      return refuse(fmt::format("a batch starts at offset {}, expected {}", batch.base_offset(), next));
    if (batch.last_offset_delta() < 0) return refuse(fmt::format("the batch at offset {} has no records", next));
    if (batch.partition_leader_epoch() < epoch) {
      return refuse(fmt::format("a batch of epoch {} follows epoch {}", batch.partition_leader_epoch(), epoch));
    }
    if (piece > 0 && piece + batch.size_bytes() > segment_bytes) {
      pieces.emplace_back(piece, epoch);
      piece = 0;
    }
    piece += batch.size_bytes();
    next = batch.next_offset();
    epoch = batch.partition_leader_epoch();
  }
  if (cursor.error()) return refuse(to_string(*cursor.error()));
  if (piece > 0) pieces.emplace_back(piece, epoch);
  std::size_t in_log = 0;
  for (const auto& [bytes, piece_epoch] : pieces) {
    const auto appended = state.log->append(batches.subspan(in_log, bytes), piece_epoch, log::AppendOrigin::raft_leader);
    if (!appended) {
      if (appended.error().code == log::LogError::no_space) break;
      if (appended.error().code == log::LogError::storage_error) return state.failed("append to", appended.error().code);
      return refuse(appended.error().message);
    }
    in_log += bytes;
  }
  return in_log;
}

MetadataLogResult<void> MetadataLog::store_flushed_offset() {
  State& state = *state_;
  const std::lock_guard turn{state.moving_end};
  const Offset end = state.log->recovery_point();
  if (end <= log_start()) return {};
  return state.flushed_offset.raise_to(state.with_epoch(end));
}

MetadataLogResult<void> MetadataLog::truncate(Offset end) {
  State& state = *state_;
  SQUALL_ASSERT(end >= log_start() && end <= log_end(), "a log is cut within itself");
  const std::lock_guard turn{state.moving_end};
  if (auto lowered = state.flushed_offset.lower_to(state.with_epoch(end)); !lowered) return lowered;
  const auto cut = state.log->truncate_to(end);
  if (cut == end) return {};
  if (!cut && cut.error() != log::LogError::corrupt_message) return state.failed("truncate", cut.error());
  // If this write fails, the next start reaches the same truncation and tries again.
  if (!cut) (void)log::write_file_atomically(state.world, fmt::format("{}/{}", state.options.dir, failed_truncation_name), {});
  return std::unexpected(fmt::format(
      "{}: cannot truncate the metadata log to offset {}, which is inside a batch or near a corrupt one; {}", state.options.dir,
      end, "restore the directory from a backup, or see `squall-broker repair-metadata --help`"));
}

MetadataLogResult<Offset> MetadataLog::flush(RecoveryPoint recovery_point) {
  State& state = *state_;
  const Offset end = state.log->log_end_offset();
  if (const auto flushed = state.log->flush(); !flushed) return state.failed("flush", flushed.error());
  if (recovery_point == RecoveryPoint::soon) {
    keep_recovery_point(state.keeper);
  } else {
    const Offset point = state.log->recovery_point();
    if (const auto kept = state.log->checkpoint_recovery_point(); !kept) return state.failed("flush", kept.error());
    state.keeper->kept = std::max(state.keeper->kept, point);
  }
  return std::min(end, state.log->recovery_point());
}

// ---- reading ----

MetadataLogResult<log::FileRange> MetadataLog::read(Offset from, Offset end, std::uint64_t bytes_max) {
  State& state = *state_;
  auto range = read_whole_batches(*state.log, from, end, bytes_max, state.options.dir);
  if (range && range->bytes > 0 && has_wrong_epoch(*state.log, *range, from)) {
    reached<"regression: a metadata fetch finds a corrupt epoch">();
    return state.failed("read", log::LogError::corrupt_message);
  }
  return range;
}

MetadataLogResult<std::vector<CommittedBatch>> MetadataLog::read_records(Offset from, Offset end, std::uint64_t bytes_max) {
  State& state = *state_;
  const auto range = read_whole_batches(*state.log, from, end, bytes_max, state.options.dir);
  if (!range) return std::unexpected(range.error());
  std::vector<CommittedBatch> batches;
  if (range->bytes == 0) return batches;
  ByteBuffer bytes(range->bytes);
  const auto got = runtime::pread_full(*range->file, bytes, range->position);
  if (!got) return std::unexpected(disk_failure(state.options.dir, "read", got.error()));
  state.world.charge(runtime::Cost::checksummed_byte, *got);
  protocol::BatchCursor cursor{ByteView{bytes}.first(*got)};
  RecordBatchView batch;
  protocol::Compressor compressor;
  ByteBuffer scratch;
  Offset next = from;
  const auto broken = [&](std::string_view why) {
    return std::unexpected(
        fmt::format("{}: the batch at offset {} is corrupt: {}; restore the directory from a backup, or see `squall-broker "
                    "repair-metadata --help`",
                    state.options.dir, next, why));
  };
  for (; cursor.next(batch); next = batch.next_offset()) {
    if (const auto valid = batch.validate(); !valid) return broken(to_string(valid.error()));
    // The CRC covers neither the base offset nor the epoch.
    const bool continues =
        next == from ? batch.base_offset() <= from && batch.last_offset() >= from : batch.base_offset() == next;
    if (!continues || batch.next_offset() > end)
      return broken(fmt::format("it should hold offset {}, and end by {}", next, end));
    if (const LeaderEpoch epoch = state.log->epoch_at(next); epoch != no_epoch && epoch != batch.partition_leader_epoch()) {
      return broken(fmt::format("its leader epoch should be {}", epoch));
    }
    CommittedBatch& out = batches.emplace_back(CommittedBatch{.base = std::max(batch.base_offset(), from),
                                                              .end = batch.next_offset(),
                                                              .epoch = batch.partition_leader_epoch(),
                                                              .timestamp_ms = batch.max_timestamp_ms(),
                                                              .size_bytes = batch.size_bytes(),
                                                              .crc = batch.crc(),
                                                              .records = {}});
    if (batch.is_control()) continue;
    auto reader = protocol::RecordReader::open(batch, compressor, scratch, decompressed_bytes_max);
    if (!reader) return broken(to_string(reader.error()));
    out.records.reserve(static_cast<std::size_t>(batch.record_count()));
    for (protocol::RecordView record; reader->next(record);) {
      if (record.offset < from) continue;
      auto decoded = protocol::decode_metadata_record(record.value.value_or(ByteView{}));
      if (!decoded) {
        // The earlier batches come first: they may name the feature level that explains this record.
        batches.pop_back();
        if (!batches.empty()) return batches;
        return std::unexpected(fmt::format("{}: cannot decode the record at offset {} ({}); {}", state.options.dir,
                                           record.offset, decoded.error().what, written_by_newer_version));
      }
      out.records.push_back(std::move(*decoded));
    }
    if (reader->failed()) return broken("its records cannot be read");
  }
  if (cursor.error()) return broken(to_string(*cursor.error()));
  return batches;
}

Offset MetadataLog::log_start() const { return state_->log->log_start_offset(); }
Offset MetadataLog::log_end() const { return state_->log->log_end_offset(); }
std::uint64_t MetadataLog::size_bytes() const { return state_->log->size_bytes(); }
void MetadataLog::set_high_watermark(Offset offset) { (void)state_->log->update_high_watermark(offset); }

}  // namespace squall::raft
