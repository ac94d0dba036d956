// Reads files from a simulated disk and tells what a power cut would keep of them. It takes no virtual time, and uses none of
// the server's indexes or offsets.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/model/logs/log_shape.h"
#include "sim/world/disk.h"

namespace squall::scenarios {

// The content of a file; nothing if it does not exist, or if a power cut could remove or change it.
[[nodiscard]] std::optional<std::string> durable_content(sim::Disk& disk, const std::string& path);
// Whether the file exists, and every power cut keeps it as it is.
[[nodiscard]] bool is_durable_file(sim::Disk& disk, const std::string& path);
// The sorted entries of a directory; none if it does not exist.
[[nodiscard]] std::vector<std::string> entries_of(sim::Disk& disk, const std::string& path);

// A batch of an idempotent producer.
struct SequencedBatch {
  ProducerEpoch epoch;
  std::int32_t last_sequence = 0;
  Offset last_offset;

  bool operator==(const SequencedBatch&) const = default;
};
using LastBatches = std::map<ProducerId, SequencedBatch>;

// The segment files of one log. Each batch header is read once.
class StoredLog {
 public:
  StoredLog(sim::Disk& disk, std::string path) : disk_{&disk}, path_{std::move(path)} {}

  [[nodiscard]] sim::Disk& disk() const { return *disk_; }
  [[nodiscard]] const std::string& path() const { return path_; }

  // The log is compacted, so its batches need not be consecutive.
  void allow_gaps() { has_gaps_ = true; }
  // Whether a batch that was read holds `offset`, or has held it before compaction.
  [[nodiscard]] bool has_batch_at(Offset offset) const;
  // Whether `offset` is in a gap, or in a placeholder: an empty batch without a producer, which the cleaner leaves at the end
  // of a segment and at the start of a leader epoch.
  [[nodiscard]] bool lacks_original_at(Offset offset) const;
  // The end of the last batch that ends at or below `offset`. It differs from `offset` only after compaction.
  [[nodiscard]] Offset stored_below(Offset offset) const;

  // Reads the log again, from the segment that holds `start` up to `end`.
  LogShape load(Offset start, Offset end);
  // Reads on up to `end`, and returns the new batches. The result is valid until the next call.
  std::span<const BatchHeader> extend(Offset end);
  // The records below `start` are deleted on purpose, so they need not be durable. Their files may still exist.
  void start_at(Offset start);
  // Whether every power cut keeps all records below `end`, except deleted ones.
  [[nodiscard]] bool is_durable(Offset end);
  // The end of the durable records that the last call of `is_durable` found.
  [[nodiscard]] Offset durable_end() const { return durable_ == 0 ? first_ : batches_[durable_ - 1].end; }
  // Whether no power cut could bring back a batch that was read and has been truncated or deleted since.
  [[nodiscard]] bool are_removals_durable() const;
  // The bytes of the batch that holds `offset`, or of the first after a gap; empty if there is none.
  [[nodiscard]] ByteBuffer batch_at(Offset offset) const;
  // The same bytes, without generating them.
  [[nodiscard]] sim::Extents extents_at(Offset offset) const;
  // The last batch of each idempotent producer. Costs O(batches).
  [[nodiscard]] LastBatches last_batches() const;
  // The base offsets of the control batches, ascending.
  [[nodiscard]] const std::vector<Offset>& control_batches() const { return control_batches_; }

  // A repair may replace a segment file by an identical copy.
  void expect_copies() { expects_copies_ = true; }

 private:
  struct Segment {
    Offset base;
    std::weak_ptr<sim::Inode> file;  // weak, so that a deleted file leaves the page cache
    bool has_durable_name = false;
  };
  struct Batch {
    Offset base;
    Offset end;
    std::uint32_t segment = 0;
    std::uint32_t end_position = 0;
  };

  [[nodiscard]] Offset end() const { return batches_.empty() ? first_ : batches_.back().end; }
  [[nodiscard]] sim::InodeRef file_of(const Segment& segment) const;
  [[nodiscard]] std::string path_of(Offset base) const;
  [[nodiscard]] bool is_segment(std::string_view suffix) const;
  [[nodiscard]] std::uint32_t position_of(std::size_t batch, std::size_t segment) const;
  bool read_next_batch(Offset until);
  [[nodiscard]] std::optional<Offset> next_segment_base() const;
  [[nodiscard]] std::uint64_t durable_bytes(Segment& segment) const;

  sim::Disk* disk_;
  std::string path_;
  Offset first_{0};  // the base of the first segment that is read
  bool expects_copies_ = false;
  bool has_gaps_ = false;
  std::vector<Segment> segments_;
  std::vector<Batch> batches_;
  std::size_t durable_ = 0;  // the number of batches that are known to be durable
  std::vector<Offset> control_batches_;
  std::vector<BatchHeader> appended_;
};

}  // namespace squall::scenarios
