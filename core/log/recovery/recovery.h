// Loading a log from its directory, whatever state a crash left it in.
//
// "Flushed" is what lies below the recovery point: it was acknowledged as durable, so nothing here ever deletes it. What lies
// above may be whole, torn or missing, in any order: it is kept up to the first byte that is not what was written. What is kept
// is written once more and synced before the load ends: after a failed sync, reads may show bytes that the disk lacks. The
// price: everything since a log's last flush or recovery checkpoint is written and synced at an unclean start.
// Indexes, snapshots and checkpoints are hints: one that is missing or implausible is ignored, told of by the event
// `checkpoint-ignored`, and made again. A log's manifest overrides the checkpoints. A missing segment is created empty, and is
// damaged like any other that differs from the manifest.
//
//   #  found                                              what is done
//   -- -------------------------------------------------- ------------------------------------------------------------
//    1 a file marked `.deleted`                           removed
//    2 a `.cleaned` or `.tmp` file                        removed, and the swaps of the same cleaning with it
//    3 a `.log.swap`                                      the segments it covers are removed, then it takes their place
//    4 an index without its segment                       removed, durably, before the log is used
//    5 no segment at all                                  an empty one at the log start
//    6 clean mark, the active segment is a chain          trusted: nothing is checked but its end
//    7 no clean mark                                      segments from the recovery point's on are checked, every batch;
//                                                         those never flushed are written again, and synced. A segment that
//                                                         ends at the recovery point is checked too. The batches that a
//                                                         recovery checkpoint covers are checked when they are read
//    8 a bad batch above the recovery point               cut off there, durably; later segments are removed
//    9 a segment missing above the recovery point         the segments behind the gap are removed, unless the cleaner
//                                                         checkpoint or the remains of a swap explain it
//   10 a batch below the recovery point fails its CRC     kept, and the segment is damaged.
//                                                         Here and in row 8, an epoch that the checkpoint lacks
//                                                         counts as a failed CRC
//   11 no chain of batches below the recovery point       likewise. The metadata log is quarantined instead: it refuses
//                                                         everything, and `log-quarantined` tells where and why
//   12 offset or time index missing, short, implausible   rebuilt from the records (of a sealed segment: when first used)
//   13 transaction index implausible                      rebuilt by replaying the producers; if it is missing together
//                                                         with the offset index: when first used
//   14 a producer snapshot is corrupt                     removed; an older one is used
//   15 a producer snapshot lies above the log end         removed
//   16 no usable producer snapshot                        the producers are replayed from the first segment
//   17 leader-epoch checkpoint missing or corrupt         rebuilt from the epochs in the batches
//   18 leader epochs begin above the log end              removed
//   19 recovery-point checkpoint missing, no clean mark   nothing counts as flushed: all segments are checked
//   20 recovery point above the log end                   lowered to it
//   21 log-start checkpoint missing or too low            the log starts with its first segment
//   22 log start above the log end                        the log is emptied and begins there
//   23 high-watermark checkpoint missing or too low       the high watermark is the log start
//   24 high watermark above the log end                   lowered to it
//   25 a segment wholly below the log start               removed: a power cut can bring some of those deleted back, in any
//                                                         order, so that they are no beginning of the log
//   26 a segment of 2 GiB or more                         the log is quarantined, as in row 11: no index can point into it
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/base/types.h"
#include "core/log/damage/damage.h"
#include "core/log/log_error.h"
#include "core/log/manifest/manifest.h"
#include "core/log/recovery/recovery_checkpoint.h"
#include "core/log/segment/batch_scanner.h"

namespace squall::log {

struct LogState;

// The rows of the table above.
enum class RecoveryCase : std::uint8_t {
  deleted_file = 1,
  unfinished_file = 2,
  finished_swap = 3,
  orphan_index = 4,
  no_segment = 5,
  clean = 6,
  unclean = 7,
  torn_tail = 8,
  missing_segment = 9,
  flushed_batch_corrupt = 10,
  flushed_chain_broken = 11,
  index_rebuilt = 12,
  transaction_index_rebuilt = 13,
  snapshot_corrupt = 14,
  snapshot_above_end = 15,
  snapshot_missing = 16,
  epochs_rebuilt = 17,
  epochs_above_end = 18,
  recovery_point_missing = 19,
  recovery_point_above_end = 20,
  log_start_missing = 21,
  log_start_above_end = 22,
  high_watermark_missing = 23,
  high_watermark_above_end = 24,
  below_log_start = 25,
  segment_too_large = 26,
};

// What the checkpoints and the manifests say of the log.
struct LoadInput {
  bool clean = false;
  std::optional<Offset> recovery_point;
  std::optional<Offset> log_start;
  std::optional<Offset> high_watermark;
  std::optional<LogManifest> manifest{};
  std::optional<DirectoryManifest::Entry> listed{};
  std::optional<Offset> superseded_start{};  // see StoredLogManifest
  bool has_both_manifests = false;
  bool is_new = false;  // the directory has a manifest, and this log has never had one
};

struct RecoveryReport {
  std::vector<RecoveryCase> cases;  // the rows that applied, each once, in the order they were found
  std::uint64_t bytes_cut = 0;
  bool has_remote_checkpoint = false;  // or it had one: see core/log/tiering/tiering.h
  std::optional<Damage> damage;        // spans the damaged segments
  // The last batches, if each follows a gap or a gap skips the recovery point. Only compaction or corruption causes that.
  std::optional<Damage> tail_gap;
  bool lacks_offsets = false;                  // between or within the batches that were read
  std::vector<Offset> missing;                 // the base offsets of the segments that were created empty, rising
  std::vector<runtime::DirectoryEntry> files;  // by name, before any was removed
  LeaderEpoch last_epoch = no_epoch;           // of the last record that the log is known to have had
  bool knows_all_epochs = false;
  bool has_lost_tail = false;                    // the last segment ends in damage below the recovery point
  std::optional<RecoveryCheckpoint> checkpoint;  // the check of the first unlisted segment began at its end

  void add(const Damage& found) { damage = damage ? merge_damage(*damage, found) : found; }
  [[nodiscard]] bool has_file(Offset base, std::string_view suffix) const;
  void note(RecoveryCase found);
  [[nodiscard]] bool has(RecoveryCase found) const;
};

// Fills `log` from its directory, and corrects `input` from the manifests. `finish_opening` commits the result.
// storage_error: the directory is offline. A quarantined log is loaded, and refuses. May wait.
std::expected<RecoveryReport, LogError> load_log(LogState& log, LoadInput& input);

// Lists the log as damaged in its directory if the load found less than `input` says.
void note_load_damage(LogState& log, const LoadInput& input, const RecoveryReport& report);

// Removes files from the log's directory, and syncs it unless `names` is empty. May wait.
std::expected<void, LogError> remove_files_durably(LogState& log, std::span<const std::string> names);

// ---- the steps ----

// Rows 1 to 4. Returns the base offsets of the segments that are there, rising.
std::expected<std::vector<Offset>, LogError> tidy_directory(LogState& log, LoadInput& input, RecoveryReport& report);

// With a manifest: completes the change that it announces, and makes `bases` agree with it.
std::expected<void, LogError> add_missing_segments(LogState& log, LogManifest& manifest, std::vector<Offset>& bases,
                                                   RecoveryReport& report);
// Without one: finds a lost start from the checkpoints.
std::expected<void, LogError> infer_missing_segments(LogState& log, const LoadInput& input, std::vector<Offset>& bases,
                                                     RecoveryReport& report);
std::expected<void, LogError> create_missing_segments(LogState& log, std::vector<Offset>& bases, const RecoveryReport& report);
// Gives the closed segments their checksums, and finds those of another size.
void compare_segments(LogState& log, const LoadInput& input, RecoveryReport& report);
// After the check of the unlisted segments: finds that the first of them is the intact file of another log.
void compare_tail(LogState& log, const LoadInput& input, RecoveryReport& report);
// Replaces the epochs by the manifest's, unless they continue those. Returns whether they do.
[[nodiscard]] bool merge_epochs(LogState& log, const LogManifest& manifest, bool has_checkpoint);
// Row 13, and a look at the ends, for those of the first `count` segments that no manifest lists. Returns the base offset of
// the first whose transaction index must be rebuilt.
std::expected<std::optional<Offset>, LogError> adopt_segments(LogState& log, std::size_t count, RecoveryReport& report);

// Rows 8 to 11, over segments[first...]. Fills the leader epochs that the checkpoint lacks.
std::expected<void, LogError> check_segments(LogState& log, std::size_t first, Offset log_start, Offset recovery_point,
                                             RecoveryReport& report);

// Sets the producers to what they are at the log end: the newest usable snapshot and a replay of what follows. With
// `transactions_from`, only snapshots at or below it are used, and the transaction indexes of the segments from there on are
// made again. `report` may be null.
SegmentResult<void> replay_producers(LogState& log, std::int64_t now_ms, std::optional<Offset> transactions_from = {},
                                     RecoveryReport* report = nullptr);
// Removes the producer snapshots above `offset`.
runtime::Result<void> remove_snapshots_above(LogState& log, Offset offset);

}  // namespace squall::log
