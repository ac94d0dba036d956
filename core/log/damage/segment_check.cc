#include "core/log/damage/segment_check.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "core/base/crc32c.h"
#include "core/base/reached.h"
#include "core/runtime/cost.h"

namespace squall::log {
namespace {

using protocol::batch_header_bytes;
using protocol::RecordBatchView;

class SegmentChecker {
 public:
  SegmentChecker(runtime::World& world, runtime::File& file, const SegmentBounds& bounds, const LeaderEpochs& epochs,
                 const SegmentCheckHooks& hooks)
      : world_{world}, file_{file}, bounds_{bounds}, epochs_{epochs}, hooks_{hooks} {
    result_.end = bounds.base;
  }

  runtime::Result<SegmentCheck> run() {
    std::uint64_t position = 0;
    while (position < bounds_.size && !error_) {
      const auto batch = intact_batch(position);
      position = batch ? accept(*batch) : skip_flaw(position, batch.error());
    }
    if (error_) return std::unexpected(*error_);
    const bool ends_in_flaw = !result_.flaws.empty() && result_.flaws.back().end_position == bounds_.size;
    if (!ends_in_flaw && bounds_.next_base && result_.end < *bounds_.next_base) {
      result_.gap = SegmentFlaw{.kind = FlawKind::offsets_missing,
                                .position = bounds_.size,
                                .end_position = bounds_.size,
                                .from = result_.end,
                                .to = bounds_.next_base};
    }
    return std::move(result_);
  }

 private:
  struct Batch {
    BatchInfo info;
    bool is_thinned = false;
    std::array<std::uint8_t, batch_header_bytes> header{};
  };
  static constexpr std::size_t chunk_bytes = std::size_t{256} << 10U;
  static constexpr std::uint64_t crc_start = 21;

  // At most `chunk_bytes`. Empty after a read error, or if the file has become shorter. Valid until the next call.
  ByteView bytes_at(std::uint64_t position, std::size_t count) {
    if (error_) return {};
    if (position < buffer_from_ || position + count > buffer_from_ + buffer_.size()) {
      buffer_.resize(static_cast<std::size_t>(std::min<std::uint64_t>(chunk_bytes, bounds_.size - position)));
      auto read = runtime::pread_full(file_, buffer_, position);
      if (!read && read.error() == runtime::IoError::io_failure && bounds_.skips_read_errors) {
        std::ranges::fill(buffer_, 0);
        has_read_error_ = true;
        read = buffer_.size();
      }
      if (!read || *read < buffer_.size()) {
        error_ = read ? runtime::IoError::invalid_argument : read.error();
        return {};
      }
      buffer_from_ = position;
      world_.charge(runtime::Cost::checksummed_byte, *read);
      if (hooks_.on_read) hooks_.on_read(*read);
    }
    return ByteView{buffer_}.subspan(static_cast<std::size_t>(position - buffer_from_), count);
  }

  // Copies the header, and checks that the batch lies within the file.
  std::optional<FlawKind> read_header(std::uint64_t position, std::array<std::uint8_t, batch_header_bytes>& header) {
    if (bounds_.size - position < batch_header_bytes) return FlawKind::bad_length;
    const ByteView bytes = bytes_at(position, batch_header_bytes);
    if (bytes.empty()) return FlawKind::bad_length;
    std::ranges::copy(bytes, header.begin());
    const RecordBatchView batch{header};
    const auto length_min = static_cast<std::int32_t>(batch_header_bytes - protocol::batch_overhead_bytes);
    if (batch.length() < length_min || batch.size_bytes() > bounds_.size - position) return FlawKind::bad_length;
    if (batch.magic() != protocol::current_magic) return FlawKind::bad_magic;
    return std::nullopt;
  }

  bool has_valid_crc(std::uint64_t position, const RecordBatchView& header) {
    std::uint32_t crc = 0;
    const std::uint64_t end = position + header.size_bytes();
    for (std::uint64_t at = position + crc_start; at < end && !error_;) {
      const bool is_buffered = at >= buffer_from_ && at < buffer_from_ + buffer_.size();
      const std::uint64_t available = is_buffered ? buffer_from_ + buffer_.size() - at : chunk_bytes;
      const auto count = static_cast<std::size_t>(std::min(end - at, available));
      crc = crc32c(bytes_at(at, count), crc);
      at += count;
    }
    return crc == header.crc();
  }

  [[nodiscard]] bool is_within_segment(const RecordBatchView& batch) const {
    const Offset base = batch.base_offset();
    if (base < result_.end || base - bounds_.base > std::numeric_limits<std::int32_t>::max()) return false;
    return !bounds_.next_base || *bounds_.next_base - base > std::int64_t{batch.last_offset_delta()};
  }

  // Compaction leaves gaps. A base offset that corruption has raised overlaps what follows the batch instead.
  bool overlaps_successor(std::uint64_t position, const RecordBatchView& batch) {
    const std::uint64_t after = position + batch.size_bytes();
    const auto flushed = bounds_.recovery_point;
    if (after == bounds_.size) return flushed && result_.end < *flushed && batch.next_offset() > *flushed;
    std::array<std::uint8_t, batch_header_bytes> header{};
    if (read_header(after, header)) return false;
    const Offset successor = RecordBatchView{header}.base_offset();
    return successor < batch.next_offset();
  }

  std::expected<Batch, FlawKind> intact_batch(std::uint64_t position) {
    std::array<std::uint8_t, batch_header_bytes> header{};
    if (const auto flaw = read_header(position, header)) return std::unexpected(*flaw);
    const RecordBatchView batch{header};
    if (!has_valid_crc(position, batch) || batch.last_offset_delta() < 0) return std::unexpected(FlawKind::bad_crc);
    if (!is_within_segment(batch) || (batch.base_offset() > result_.end && overlaps_successor(position, batch))) {
      return std::unexpected(FlawKind::bad_offset);
    }
    if (!has_expected_epoch(batch, epochs_)) return std::unexpected(FlawKind::bad_leader_epoch);
    return Batch{
        .info = describe(batch, position), .is_thinned = batch.record_count() <= batch.last_offset_delta(), .header = header};
  }

  void report_transactional(const Batch& batch) {
    if (!batch.info.control) return hooks_.on_transactional(RecordBatchView{batch.header});
    if (batch.info.bytes > chunk_bytes) return;  // no marker
    const ByteView bytes = bytes_at(batch.info.position, static_cast<std::size_t>(batch.info.bytes));
    if (!bytes.empty()) hooks_.on_transactional(RecordBatchView{bytes});
  }

  std::uint64_t accept(const Batch& batch) {
    const bool follows_flaw = !result_.flaws.empty() && result_.flaws.back().end_position == batch.info.position;
    if (batch.is_thinned || (batch.info.base_offset > result_.end && !follows_flaw)) result_.shows_compaction = true;
    result_.end = batch.info.next_offset();
    ++result_.batches;
    if (hooks_.on_batch) hooks_.on_batch(batch.info);
    if (hooks_.on_transactional && batch.info.transactional) report_transactional(batch);
    return batch.info.position + batch.info.bytes;
  }

  // Nothing unless an intact batch begins there. The cheap tests come first.
  std::optional<Offset> resumes_at(std::uint64_t position) {
    std::array<std::uint8_t, batch_header_bytes> header{};
    if (read_header(position, header) || !is_within_segment(RecordBatchView{header})) return std::nullopt;
    const auto batch = intact_batch(position);
    // Such a batch would leave no offset for the flaw. If a gap follows it, corruption has lowered its base offset too.
    if (!batch || (batch->info.base_offset == result_.end && precedes_gap(batch->info))) return std::nullopt;
    return batch->info.base_offset;
  }

  bool precedes_gap(const BatchInfo& batch) {
    const std::uint64_t after = batch.position + batch.bytes;
    if (after == bounds_.size) return bounds_.next_base && *bounds_.next_base > batch.next_offset();
    std::array<std::uint8_t, batch_header_bytes> header{};
    return !read_header(after, header) && RecordBatchView{header}.base_offset() > batch.next_offset();
  }

  // Returns the position of the next intact batch, or the size.
  std::uint64_t skip_flaw(std::uint64_t position, FlawKind kind) {
    SegmentFlaw flaw{.kind = kind, .position = position, .end_position = position + 1, .from = result_.end, .to = {}};
    // Try the length first: a record's value may itself contain a batch.
    if (std::array<std::uint8_t, batch_header_bytes> header{}; !read_header(position, header)) {
      const std::uint64_t after = position + RecordBatchView{header}.size_bytes();
      if (kind != FlawKind::bad_crc || after == bounds_.size || resumes_at(after)) flaw.end_position = after;
    }
    for (; flaw.end_position < bounds_.size && !error_; ++flaw.end_position) {
      flaw.to = resumes_at(flaw.end_position);
      if (flaw.to) break;
    }
    if (!flaw.to) flaw.to = bounds_.next_base;
    if (std::exchange(has_read_error_, false)) flaw.kind = FlawKind::read_error;
    result_.flaws.push_back(flaw);
    return flaw.end_position;
  }

  runtime::World& world_;
  runtime::File& file_;
  const SegmentBounds& bounds_;
  const LeaderEpochs& epochs_;
  const SegmentCheckHooks& hooks_;
  SegmentCheck result_;
  ByteBuffer buffer_;
  std::uint64_t buffer_from_ = 0;
  bool has_read_error_ = false;  // since the last flaw
  std::optional<runtime::IoError> error_;
};

}  // namespace

std::string_view to_string(FlawKind kind) {
  switch (kind) {
    case FlawKind::bad_length: return "bad-length";
    case FlawKind::bad_magic: return "bad-magic";
    case FlawKind::bad_crc: return "bad-crc";
    case FlawKind::bad_offset: return "bad-offset";
    case FlawKind::bad_leader_epoch: return "bad-leader-epoch";
    case FlawKind::offsets_missing: return "offsets-missing";
    case FlawKind::bad_hash: return "bad-hash";
    case FlawKind::read_error: return "read-error";
  }
  return "unknown";
}

bool has_expected_epoch(const RecordBatchView& batch, const LeaderEpochs& epochs) {
  if (epochs.entries().empty() || batch.last_offset() < epochs.entries().front().start) return true;
  // The log start, where the first epoch begins, may be inside the batch.
  const Offset first = std::max(batch.base_offset(), epochs.entries().front().start);
  if (epochs.at(first) == batch.partition_leader_epoch()) return true;
  if (first > batch.base_offset()) reached<"regression: the batch around the log start has a wrong epoch">();
  return false;
}

runtime::Result<SegmentCheck> check_segment_file(runtime::World& world, runtime::File& file, const SegmentBounds& bounds,
                                                 const LeaderEpochs& epochs, const SegmentCheckHooks& hooks) {
  return SegmentChecker{world, file, bounds, epochs, hooks}.run();
}

}  // namespace squall::log
