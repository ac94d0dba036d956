#include "core/log/move/copy_comparison.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "core/log/directory/checkpoint_text.h"
#include "core/log/files.h"
#include "core/log/partition/leader_epochs.h"
#include "core/log/segment/batch_scanner.h"

namespace squall::log {
namespace {

struct BatchIdentity {
  Offset base_offset;
  LeaderEpoch leader_epoch;  // the CRC does not cover it
  std::uint32_t crc = 0;
  bool operator==(const BatchIdentity&) const = default;
};

enum class SyncSegments : std::uint8_t { no, yes };

// Reads the intact batches of a copy in offset order. An I/O error fails the directory and ends the sequence.
class CopyReader {
 public:
  CopyReader(LogDir& dir, const TopicPartition& partition, SyncSegments sync)
      : dir_{dir}, path_{dir.path() + "/" + directory_name(partition)}, sync_{sync} {
    const auto entries = dir_.world().list(path_);
    if (!entries) {
      fail(entries.error());
      return;
    }
    for (const auto& entry : *entries) {
      const auto name = parse_segment_file_name(entry.name);
      if (name && name->suffix == log_suffix) unread_.insert(name->base);
    }
    if (!unread_.empty()) reached_ = *unread_.begin();
  }

  [[nodiscard]] std::optional<BatchIdentity> next() {
    while (dir_.online() && (scanner_ || open_next_segment())) {
      BatchInfo info;
      const auto found = scanner_->next(info);
      if (found && *found) {
        if (const auto batch = read_batch(info)) return batch;
        continue;
      }
      scanner_.reset();
      if (found) continue;
      saw_corruption_ = true;
      if (!unreadable_from_) unreadable_from_ = reached_;
      if (found.error().code == LogError::storage_error) fail(found.error().io);
    }
    return std::nullopt;
  }

  // The offset after everything that was read so far. At first it is the base offset of the first segment.
  [[nodiscard]] Offset reached() const { return reached_; }
  [[nodiscard]] bool saw_corruption() const { return saw_corruption_; }
  // Where a corrupt header first hid the rest of a segment.
  [[nodiscard]] std::optional<Offset> unreadable_from() const { return unreadable_from_; }

  // The latest epoch in the leader epoch checkpoint. It remains when retention has deleted every batch.
  [[nodiscard]] std::optional<LeaderEpoch> checkpointed_epoch() {
    const auto bytes = read_file(dir_.world(), path_ + "/" + std::string{epoch_checkpoint_name});
    if (!bytes) fail(bytes.error());
    const auto epochs = bytes && *bytes ? LeaderEpochs::parse(as_text(**bytes)) : std::nullopt;
    if (bytes && *bytes && !(*bytes)->empty() && !epochs) return no_epoch;  // a corrupt file proves no batch to be older
    return epochs && epochs->latest() != no_epoch ? std::optional{epochs->latest()} : std::nullopt;
  }

 private:
  void fail(runtime::IoError error) { (void)dir_.fail(error, "compare logs"); }

  bool open_next_segment() {
    if (unread_.empty()) return false;
    const Offset base = unread_.extract(unread_.begin()).value();
    const auto opened = open_segment(base);
    if (!opened) fail(opened.error());
    if (!saw_corruption_) reached_ = std::max(reached_, base);
    return opened.has_value();
  }

  runtime::Result<void> open_segment(Offset base) {
    const auto mode = sync_ == SyncSegments::yes ? runtime::OpenMode::read_write : runtime::OpenMode::read;
    auto file = dir_.world().open(path_ + "/" + segment_file_name(base, log_suffix), mode);
    if (!file) return std::unexpected(file.error());
    file_ = *std::move(file);
    const auto size = file_->size();
    if (!size) return std::unexpected(size.error());
    scanner_ = std::make_unique<BatchScanner>(*file_, 0, *size);
    return sync_ == SyncSegments::yes ? file_->sync() : runtime::Result<void>{};
  }

  std::optional<BatchIdentity> read_batch(const BatchInfo& info) {
    bytes_.resize(info.bytes);
    const auto read = runtime::pread_full(*file_, bytes_, info.position);
    if (!read) fail(read.error());
    const protocol::RecordBatchView batch{bytes_};
    if (!read || *read != bytes_.size() || !batch.validate()) {
      saw_corruption_ = true;
      return std::nullopt;
    }
    reached_ = std::max(reached_, info.next_offset());
    return BatchIdentity{.base_offset = info.base_offset, .leader_epoch = info.leader_epoch, .crc = batch.crc()};
  }

  LogDir& dir_;
  std::string path_;
  SyncSegments sync_;
  std::set<Offset> unread_;  // base offsets of segments
  std::unique_ptr<runtime::File> file_;
  std::unique_ptr<BatchScanner> scanner_;  // of `file_`
  ByteBuffer bytes_;
  Offset reached_{0};
  bool saw_corruption_ = false;
  std::optional<Offset> unreadable_from_;
};

std::optional<CopyDifference> find_missing_batch(CopyReader& ours, CopyReader& theirs, EarlierBatches earlier) {
  const Offset start = ours.reached();
  auto found = ours.next();
  const std::optional<LeaderEpoch> first_epoch = found ? std::optional{found->leader_epoch} : ours.checkpointed_epoch();
  while (const auto wanted = theirs.next()) {
    // After an unclean election, a later epoch can write lower offsets.
    const bool is_older = wanted->base_offset < start && (!first_epoch || wanted->leader_epoch <= *first_epoch);
    if (is_older && earlier == EarlierBatches::may_be_deleted) continue;
    while (found && found->base_offset < wanted->base_offset) found = ours.next();
    if (found == wanted) continue;
    // With equal CRCs, one of the epochs may be corrupt.
    const bool is_conflict = found && found->base_offset == wanted->base_offset &&
                             found->leader_epoch != wanted->leader_epoch && found->crc != wanted->crc;
    return CopyDifference{.offset = wanted->base_offset,
                          .is_conflict = is_conflict && !ours.saw_corruption(),
                          .is_corrupt = ours.saw_corruption()};
  }
  return std::nullopt;
}

}  // namespace

Offset checkpointed_offset(LogDir& dir, std::string_view checkpoint, const TopicPartition& partition) {
  const auto bytes = read_file(dir.world(), dir.path() + "/" + std::string{checkpoint});
  if (!bytes) (void)dir.fail(bytes.error(), checkpoint);
  const auto offsets = bytes && *bytes ? parse_offset_checkpoint(as_text(**bytes)) : std::nullopt;
  return offsets && offsets->contains(partition) ? offsets->at(partition) : Offset{0};
}

CopyEnd read_copy_end(LogDir& dir, const TopicPartition& partition) {
  CopyReader reader{dir, partition, SyncSegments::no};
  LeaderEpoch epoch = no_epoch;
  while (const auto batch = reader.next()) epoch = batch->leader_epoch;
  if (epoch == no_epoch) epoch = reader.checkpointed_epoch().value_or(no_epoch);
  return {.epoch = epoch, .offset = reader.reached()};
}

CopyDifference first_difference(LogDir& kept, LogDir& other, const TopicPartition& partition) {
  CopyReader ours{kept, partition, SyncSegments::yes};
  CopyReader theirs{other, partition, SyncSegments::no};
  const auto missing = find_missing_batch(ours, theirs, EarlierBatches::may_be_deleted);
  return missing.value_or(CopyDifference{.offset = theirs.reached()});
}

bool copy_contains(LogDir& kept, LogDir& other, const TopicPartition& partition, EarlierBatches earlier) {
  CopyReader ours{kept, partition, SyncSegments::yes};
  CopyReader theirs{other, partition, SyncSegments::no};
  if (find_missing_batch(ours, theirs, earlier)) return false;
  // From the recovery point on, a corrupt header is a torn write. Before it, the header may hide batches that `kept` lacks.
  const Offset flushed = checkpointed_offset(other, recovery_point_checkpoint_name, partition);
  if (theirs.unreadable_from().value_or(flushed) < flushed) return false;
  const Offset end = std::max(theirs.reached(), flushed);  // `other` may end with an empty segment
  for (bool has_more = true; has_more && ours.reached() < end;) has_more = ours.next().has_value();
  return ours.reached() >= end && !ours.saw_corruption() && kept.online() && other.online();
}

}  // namespace squall::log
