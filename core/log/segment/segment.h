// One segment: `<20-digit base offset>.log` and its indexes. The last segment of a log is active: only it grows.
//
// The indexes of the active segment are kept in memory and written when it is sealed, flushed for good or closed: after a crash
// they are rebuilt from the records anyway. Those of a sealed one are read when first looked into, and rebuilt if they are
// missing, implausible, or differ from their checksums. Files without checksums are rebuilt before the first use of a
// timestamp. Until then reads use their offset index, because each read checks the batch that it finds.
//
// Invariant: [0, size) holds whole batches with rising offsets, all at or above the base offset.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/rare.h"
#include "core/base/types.h"
#include "core/log/log_config.h"
#include "core/log/segment/batch_info.h"
#include "core/log/segment/batch_scanner.h"
#include "core/log/segment/indexes.h"
#include "core/log/segment/segment_record.h"
#include "core/runtime/mutex.h"
#include "core/runtime/world.h"

namespace squall::log {

// The offset and time index as they grow batch by batch: the same whether records are appended or read again.
struct IndexBuilder {
  OffsetIndex offsets;
  TimeIndex times;
  std::uint64_t bytes_since_entry = 0;
  std::int64_t max_timestamp_ms = -1;
  std::int64_t max_timestamp_offset = 0;  // relative; the last offset of the batch that had it

  void add(const BatchInfo& batch, Offset base, std::int32_t interval_bytes);
  // The last time-index entry of a segment.
  void finish() { (void)times.maybe_append(max_timestamp_ms, max_timestamp_offset); }
};

// The file that stands for a lost transaction index: one entry without offsets, which is invalid.
[[nodiscard]] ByteBuffer lost_transaction_index();

class Segment {
 public:
  // `dir` is its log's, which outlives it. A new one; an abandoned file of that name is emptied. The name is not durable before
  // the directory is synced.
  static runtime::Result<std::shared_ptr<Segment>> create(runtime::World& world, const std::string& dir, Offset base,
                                                          const LogConfig& config);
  // One that exists; its indexes are not looked at yet.
  static runtime::Result<std::shared_ptr<Segment>> open(runtime::World& world, const std::string& dir, Offset base);

  Segment(runtime::World& world, const std::string& dir, Offset base, std::shared_ptr<runtime::File> file, std::uint64_t size);
  Segment(const Segment&) = delete;
  Segment& operator=(const Segment&) = delete;

  [[nodiscard]] Offset base_offset() const { return base_; }
  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] const std::shared_ptr<runtime::File>& file() const { return file_; }
  [[nodiscard]] std::string path(std::string_view suffix) const;
  [[nodiscard]] bool fits(Offset offset) const;  // as an int32 relative to the base
  [[nodiscard]] bool index_full(const LogConfig& config) const;

  // ---- growing (the active segment; its indexes are loaded) ----
  // Writes `bytes` at the end. They are not part of the segment before `note`. May wait.
  runtime::Result<void> write(ByteView bytes);
  // The batch that lies at the end is part of the segment now. `interval_bytes`: index.interval.bytes.
  void note(const BatchInfo& batch, std::int32_t interval_bytes);
  void note_aborted(const TransactionIndex::Entry& entry);
  // No more batches: the last time-index entry. Once.
  void seal();
  [[nodiscard]] bool sealed() const { return sealed_; }

  // ---- durability (may wait) ----
  runtime::Result<void> sync_records() { return file_->sync(); }
  // Writes what the index files lack. With `sync`, makes them durable. Calls take turns.
  runtime::Result<void> write_indexes(bool sync);
  // Writes and syncs the indexes of the active segment if they have new entries.
  runtime::Result<void> sync_active_indexes();
  [[nodiscard]] bool indexes_durable() const { return index_files_ == IndexFiles::durable; }
  // Whether the indexes of a sealed segment were rebuilt, and are not written yet.
  [[nodiscard]] bool has_rebuilt_indexes() const { return sealed_ && index_files_ == IndexFiles::unusable; }
  // Whether a crash could leave index files that look valid but are not. Recovery must then check the segment.
  [[nodiscard]] bool has_unsynced_indexes() const { return index_files_ == IndexFiles::unsynced; }
  // Whether index files may have been written before the segment last grew or shrank.
  [[nodiscard]] bool had_index_files() const { return had_index_files_; }
  // The index files may be gone, so `write_indexes` writes them whole. The indexes are loaded.
  void forget_index_files() {
    rewrite_ = true;
    index_files_ = sealed_ && !has_unsynced_indexes() ? IndexFiles::unusable : IndexFiles::unsynced;
  }
  // Removes the file and syncs the directory. Call `forget_index_files` first. If it fails, the indexes count as unsynced.
  runtime::Result<void> remove_index_file(std::string_view suffix);

  // ---- looking (may wait) ----
  // The first batch whose last offset is at or above `offset`; nothing if there is none below size().
  SegmentResult<std::optional<BatchInfo>> find(Offset offset);
  // Where that batch lies: the same, but without a look at the file if the index knows it.
  SegmentResult<std::optional<OffsetIndex::Place>> locate(Offset offset);
  // Where the batch begins that `position` cuts in two, if that is known. Does not wait.
  [[nodiscard]] std::optional<std::uint64_t> cut_batch(std::uint64_t position) const {
    return known_->built.offsets.cut_batch(position);
  }
  // An offset above all batches before `position`, if the index has one. Does not wait.
  [[nodiscard]] std::optional<Offset> offset_after(std::uint64_t position) const {
    const auto relative = known_->built.offsets.offset_after(position);
    return relative ? std::optional{base_ + *relative} : std::nullopt;
  }
  // The first batch that may hold a record with that timestamp or a later one. Verifies the skipped batches from `log_start`
  // on.
  SegmentResult<std::optional<BatchInfo>> find_timestamp(std::int64_t timestamp_ms, Offset log_start);
  // Fails with corrupt_message unless the batch matches its CRC, which covers the timestamps in its header.
  SegmentResult<void> verify(const BatchInfo& batch);
  // The largest timestamp; -1 if there is none. It outlasts `drop_indexes`, because callers ask every segment of a log.
  SegmentResult<std::int64_t> max_timestamp();
  // Whether a corrupt batch has prevented the check of index files without checksums.
  [[nodiscard]] bool has_unverifiable_indexes() const { return known_->source == IndexSource::unverifiable; }
  // The largest timestamp of the first batch, from which segment.ms counts.
  SegmentResult<std::int64_t> first_timestamp();
  // Loads the other indexes only if a transaction was aborted here, which is remembered: a reader asks all segments up to the
  // end.
  SegmentResult<const TransactionIndex*> transactions();
  // Whether the transaction index file had changed or vanished when it was loaded. `transactions` then lacks its entries until
  // `adopt_transactions`.
  [[nodiscard]] bool has_lost_transactions() const { return has_lost_transactions_; }
  // Startup has found the file missing, or marked as lost.
  void lose_transactions();
  [[nodiscard]] bool lacked_transactions_at_start() const;
  // Remembers the checksum of the transaction index file, for the next load. A missing file is empty.
  void expect_transactions(ByteView file);
  [[nodiscard]] bool expects_transactions() const { return transactions_crc_.has_value(); }
  // Takes that checksum from the segment that this one replaces, whose index files are up to date.
  void expect_transactions_of(const Segment& other);

  // ---- loading, truncating (may wait) ----
  // Reads the index files; rebuilds them from the records if they cannot be trusted. True if they had to be rebuilt.
  SegmentResult<bool> load_indexes();
  // Frees what can be read again.
  void drop_indexes();
  [[nodiscard]] bool has_indexes_loaded() const { return loaded_; }
  // Forgets everything: size 0, indexes empty; `note` then tells of every batch. Nobody reads it yet.
  void restart();
  // Follows `restart`: the segment has the batches of `record`, which count as unverified, and these indexes. It is corrupt if
  // the batches after the last index entry do not end as the record does.
  SegmentResult<void> resume(const SegmentRecord& record, const OffsetIndex& offsets, const TimeIndex& times);
  // Whether all its indexes are in memory, and known to be right.
  [[nodiscard]] bool has_verified_indexes() const {
    return loaded_ && known_->source == IndexSource::verified && !has_lost_transactions_ && !is_damaged();
  }
  // Removes all from the batch that begins at `position` on, durably. It is active afterwards.
  SegmentResult<void> truncate_to(std::uint64_t position, Offset end);
  // What lies between the last index entry and the end becomes known again: max timestamp, bytes since the last entry.
  // corrupt_message if it is no chain of batches.
  SegmentResult<Offset> rescan_tail();
  void adopt_transactions(TransactionIndex index);
  // Renames all its files by adding `.deleted`. Readers that hold the file go on.
  runtime::Result<std::vector<std::string>> mark_deleted();
  // The first step of that, for callers that must make it durable before the rest.
  runtime::Result<void> remove_time_index();

  // ---- moving to another directory ----
  // Changes whenever bytes below size() change.
  [[nodiscard]] std::uint64_t revision() const { return shape_; }
  // The same segment on an identical copy of its files. This one stays readable, and writes no index any more.
  [[nodiscard]] std::shared_ptr<Segment> moved_to(std::shared_ptr<runtime::File> file);

  // ---- the manifest and repairs ----
  [[nodiscard]] SegmentRecord record(Offset end) const;
  // Takes the checksums from the manifest. The indexes are not loaded yet.
  void expect(const SegmentRecord& record);
  [[nodiscard]] bool is_damaged() const { return integrity.trust == SegmentTrust::damaged; }
  // Recovery could `note` only the first batches of a file of this size.
  void keep_unreadable(std::uint64_t size);
  // Null unless the indexes are loaded.
  [[nodiscard]] const IndexBuilder* indexes() const { return loaded_ ? &known_->built : nullptr; }
  // Replaces the offset and time index in memory. not_found if the segment changed meanwhile. May wait.
  SegmentResult<void> rebuild_indexes();
  // Takes the transaction index of the segment with the same batches that this one replaces. May wait.
  runtime::Result<void> take_transactions_of(const Segment& other);

  // ---- compaction ----
  // Held while the indexes and the producer snapshot of a rolled segment are written. The cleaner leaves it alone until then.
  [[nodiscard]] std::shared_ptr<const void> begin_closing();
  [[nodiscard]] bool is_closing() const { return !closing_.expired(); }
  // It is the cleaner's output, with these indexes. They stay in memory until their files have their final names.
  void set_cleaned(IndexBuilder built, TransactionIndex transactions, std::int32_t interval_bytes);
  void set_installed() { is_staged_ = false; }
  // A cleaned segment has taken its place and its file names. Its indexes can no longer be loaded.
  void set_replaced() { is_replaced_ = deleted_ = true; }
  // Covers the batches that this process has written or verified, and so all that a read returns.
  [[nodiscard]] bool may_have_empty_batches() const { return may_have_empty_batches_; }
  void note_batch_size(std::uint64_t bytes) {
    if (bytes == protocol::batch_header_bytes) may_have_empty_batches_ = true;
  }
  [[nodiscard]] bool is_deleted() const { return deleted_; }
  [[nodiscard]] bool is_replaced() const { return is_replaced_; }
  // The offset after the last batch below `position`, where a batch begins or the file ends. May wait.
  SegmentResult<Offset> end_offset_before(std::uint64_t position);

  SegmentIntegrity integrity;

 private:
  enum class IndexFiles : std::uint8_t {
    unsynced,
    unusable,  // they were durable, but the offset or time index is missing or invalid, so every load rebuilds both
    durable,
  };

  enum class IndexSource : std::uint8_t {
    verified,      // built from the batches, or read from files that match their checksums
    unverified,    // read from files without checksums
    unverifiable,  // likewise, and a corrupt batch prevents the rebuild
  };

  // Of its batches; most segments of a large cluster are empty.
  struct Known {
    IndexBuilder built;
    TransactionIndex transactions;
    std::vector<BatchInfo> recent;  // a ring: where the newest batches lie, so that reads at the tail need no file
    std::size_t recent_next = 0;
    IndexSource source = IndexSource::verified;
    bool replaces_atomically = false;  // the transaction index file, once that index was lost or rebuilt
  };

  runtime::Result<void> write_index(ByteView bytes, std::size_t entry_bytes, std::string_view suffix, std::uint32_t& written,
                                    bool sync);
  runtime::Result<void> write_transactions(ByteView bytes, bool sync);
  runtime::Result<void> write_times(ByteView bytes, bool sync);
  SegmentResult<void> load_verified_indexes();
  void replace_unverified_indexes(IndexBuilder built);
  void load_transactions(ByteView file);
  void remember(const BatchInfo& batch);
  // As `find`, among those; null: it is not one of them.
  [[nodiscard]] const BatchInfo* find_recent(Offset offset) const;
  SegmentResult<IndexBuilder> rebuilt(bool checks_crcs = false);

  runtime::World& world_;
  const std::string& dir_;
  Offset base_;
  std::shared_ptr<runtime::File> file_;
  std::uint64_t size_;
  Rare<Known> known_;
  std::weak_ptr<const void> closing_;
  std::uint32_t offsets_written_ = 0;  // entries that the files hold
  std::uint32_t times_written_ = 0;
  std::uint32_t transactions_written_ = 0;
  std::int32_t interval_bytes_ = 4096;
  std::int64_t first_timestamp_ms_ = -1;
  std::optional<std::int64_t> max_timestamp_ms_;   // saved by `drop_indexes`
  std::uint64_t shape_ = 0;                        // raised when it shrinks, so that a write of indexes in flight can tell
  std::optional<std::uint32_t> transactions_crc_;  // while not loaded: of the transaction index file
  bool has_lost_transactions_ = false;
  bool first_known_ = false;
  bool loaded_ = false;
  bool none_aborted_ = false;  // while not loaded: the transaction index is empty
  bool sealed_ = false;
  bool rewrite_ = false;  // the index files hold more than, or other than, what was written here
  IndexFiles index_files_ = IndexFiles::unsynced;
  bool had_index_files_ = false;
  bool is_staged_ = false;
  bool is_replaced_ = false;
  bool deleted_ = false;  // its names are gone: no index is written any more
  bool may_have_empty_batches_ = false;
  runtime::Mutex index_turn_{world_};  // held while index files are written or renamed; no other lock is taken inside
};

}  // namespace squall::log
