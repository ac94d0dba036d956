// What a Log is made of. Only the files of core/log/ see it: `append`, `read`, `flush`, `truncate`, `retention` and `recovery`
// each have one of their own.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/random.h"
#include "core/base/rare.h"
#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/directory/log_dir.h"
#include "core/log/log.h"
#include "core/log/manifest/manifest_writer.h"
#include "core/log/partition/leader_epochs.h"
#include "core/log/segment/batch_info.h"
#include "core/log/segment/segment.h"
#include "core/runtime/condition.h"
#include "core/runtime/mutex.h"

namespace squall::log {

struct CompactionState;  // core/log/cleaner/coordination.h

struct LogState {
  LogState(runtime::World& its_world, std::shared_ptr<LogDir> its_dir, TopicPartition its_partition, std::string its_path,
           LogConfigRef its_config);
  ~LogState();

  // ---- who it is ----
  runtime::World& world;
  std::shared_ptr<LogDir> dir;
  TopicPartition partition;
  std::string path;  // a move changes it and `dir`, while it holds `writing`
  Uuid topic_id;
  LogConfigRef config;

  // ---- what it holds ----
  // Invariant: never empty once there are files; base offsets rise; the last one is active, all others are sealed.
  std::vector<std::shared_ptr<Segment>> segments;
  LeaderEpochs epochs;
  ProducerStateManager producers;
  ManifestWriter manifest{world, *this};
  Offset log_start{0};  // of the local records
  Offset log_end{0};
  Offset high_watermark{0};
  Offset recovery_point{0};
  Offset policy_end{0};
  Offset remote_start =
      no_offset;         // the log start offset, if there are records below `log_start`: see core/log/tiering/tiering.h
  Offset copied_end{0};  // see Log::set_copied_end

  // ---- taking turns ----
  runtime::Mutex writing;           // append, roll, truncate, retention: whoever changes what the log holds
  runtime::Mutex swapping;          // the cleaner's swap, which does not take `writing`; a holder of both takes it second
  runtime::Mutex examining{world};  // readers that check a whole segment take turns; no other lock is taken inside
  runtime::Condition flushed;       // a flush has ended, well or not
  runtime::Gate background;         // fibers that finish sealed segments are inside
  bool flushing = false;
  bool flush_timer = false;              // a fiber waits to flush by flush.ms
  bool closed = false;                   // removed or shut down: refuses everything
  bool removed = false;                  // its directory is renamed, or about to be: no file may be made by the old name
  Rare<std::string> quarantined_why;     // of a quarantined log: where, and the reason
  bool quarantined = false;              // see `quarantine`; nothing is deleted
  bool lacks_files = false;              // nothing was ever written to it: see `make_files`
  bool tail_dirty = false;               // a write was cut short by cancellation: bytes may lie beyond the active segment's end
  bool truncating = false;               // `log_end` is lowered, but the segments may still hold batches above it
  bool needs_replay = false;             // a replay met a damaged segment, so `producers` is wrong: see `finish_repair`
  bool names_dirty = true;               // file names were made that sync_dir has not covered
  bool flushes_exclusively = false;      // see exclusive_flush.h
  bool epochs_dirty = false;             // the checkpoint file lags the memory
  bool snapshots_dirty = false;          // a roll has taken a snapshot of some producers that may not be durable
  bool has_lost_manifest = false;        // at the start, although the directory's manifest lists one
  bool lacks_remote_ids = false;         // see `lacks_remote_producers`
  bool has_recovery_checkpoint = false;  // the file may exist
  std::uint32_t producer_rebuilds = 0;   // each makes that checkpoint invalid
  int snapshots_pending = 0;             // rolls whose snapshot is not written yet; `flushed` is notified when one is
  std::uint64_t truncations = 0;         // a flush that was begun before one must not move the recovery point
  int moves_in_progress = 0;             // to another directory; see core/log/move/log_move.h
  std::uint64_t swaps = 0;               // a read that was begun before one starts again
  std::uint32_t cleaning_pauses = 0;     // see CleaningPause
  Offset unflushed_end = no_offset;      // see `report_unflushed_loss`
  Instant next_index_rebuild{};          // see `load_transaction_index`
  std::int64_t segment_created_ms = 0;
  std::int64_t segment_jitter_ms = 0;
  std::unique_ptr<Random> jitter;  // from the first draw on

  // Working memory of whoever holds `writing`, from the first append on.
  struct Appending {
    std::vector<BatchInfo> batches;
    std::vector<ProducerBatch> producer_batches;
  };
  Rare<Appending> appending;
  std::shared_ptr<CompactionState> compaction;  // see `compaction_of`

  Rare<std::vector<std::shared_ptr<Segment>>> indexes_in_memory;  // sealed segments, oldest use first
  Rare<std::vector<Offset>> suspects;                             // segments in which the start saw a gap or a wrong index
  // RecoveryReport::tail_gap, until `finish_opening`.
  struct TailGap {
    Damage range;
    Offset recovery_point{0};  // as stored; the next start needs it to find the gap again
  };
  std::unique_ptr<TailGap> tail_gap;
  std::optional<Offset> doubtful_from;  // see `take_doubtful_tail`

  // The last stable offset during a truncation, while `producers` and the transaction indexes do not match the records.
  Offset frozen_stable = no_offset;

  // `<topic>-<partition>`, for events.
  [[nodiscard]] std::string_view name() const { return std::string_view{path}.substr(path.rfind('/') + 1); }
  [[nodiscard]] Segment& active() { return *segments.back(); }
  [[nodiscard]] const Segment& active() const { return *segments.back(); }
  // The segment that holds `offset`: the last whose base is not above it. Null if all are above.
  [[nodiscard]] std::shared_ptr<Segment> segment_of(Offset offset) const;
  // The log start offset over both tiers.
  [[nodiscard]] Offset first_offset() const { return remote_start == no_offset ? log_start : remote_start; }
  [[nodiscard]] Offset last_stable() const;
  // Up to where a start after a crash need not check anything: the recovery point, but not past a segment whose indexes are
  // not durable. Of a quarantined log: what was flushed before, for ever.
  [[nodiscard]] Offset durable_point() const;
  [[nodiscard]] bool has_unchecked_gaps() const { return tail_gap != nullptr || !suspects->empty(); }
  // Why it refuses to be used, if it does.
  [[nodiscard]] std::expected<void, LogError> usable() const;
  // An I/O error: the directory goes offline.
  [[nodiscard]] std::unexpected<LogError> failed(runtime::IoError error, std::string_view what);
  [[nodiscard]] std::unexpected<LogError> failed(const SegmentError& error, std::string_view what);
  // Flushed records from `at` on are unreadable: refuses everything from now on, and tells the operator.
  void quarantine(Offset at, std::string_view reason);
  void on_failure();  // the directory went offline: whoever waits looks again
  // Remembers that `segment` was looked into, and frees the indexes of those that were not for long.
  void used(const std::shared_ptr<Segment>& segment);
  void not_in_use(const std::shared_ptr<Segment>& segment);  // it leaves the log, or is active again
  void notify_cleaner() const;                               // if it has to watch this log
  void check_invariants() const;

  // ---- shared steps (the caller holds `writing` where it says so) ----
  // The only way to change `segments` or the manifest.
  std::expected<void, LogError> commit(const LogEdit& change, Shortage shortage = Shortage::fails) {
    return manifest.commit(change, shortage);
  }
  // The directory, with the topic's id and the first segment, durably. A log may do without until its first record: what a
  // start does not find is empty. Nothing if they are there.
  std::expected<void, LogError> make_files();                // writing
  std::expected<void, LogError> write_topic_id(Uuid id);     // durable once the directory is synced
  std::expected<void, LogError> write_epochs();              // writing
  std::expected<void, LogError> store_log_start();           // writing; before a file below it is removed
  std::expected<void, LogError> start_segment(Offset base);  // writing; becomes the active one
  std::expected<void, LogError> roll(const std::shared_ptr<Log>& self, Offset base);  // writing
  std::expected<void, LogError> flush_until(Offset end);
  // Makes the indexes of a closing segment durable, unless a flush has. An error takes the directory offline.
  void write_rolled_indexes(Segment& segment);
  std::expected<void, LogError> write_snapshot(Offset at, ByteView bytes);
  // Recovery does not replay segments below the log start, so the snapshots must be durable before it passes one.
  std::expected<void, LogError> sync_snapshots_below(Offset start);                     // writing
  std::expected<void, LogError> delete_segments(std::size_t first, std::size_t count);  // writing; not the last one left
  void arm_flush_timer(const std::shared_ptr<Log>& self);
};

// Log::truncate_fully_and_start_at without its event. The log has files, and the caller holds `writing` and `swapping`.
// Until edit::EndEmptying, a start finds an empty log at `offset`, whatever files there are.
std::expected<void, LogError> empty_log(LogState& log, Offset offset);

// Puts the end of a closed or deleted log into effect: flush, indexes, snapshot. See LogManager::shutdown.
std::expected<void, LogError> close_cleanly(LogState& log);

}  // namespace squall::log
