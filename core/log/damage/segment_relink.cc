#include "core/log/damage/segment_relink.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/log/cleaner/pass.h"
#include "core/log/damage/transaction_check.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

enum class SegmentLink : std::uint8_t { intact, deleted, replaced };

// `World` has no inode numbers, so the size and the modification time identify a file. An I/O error is no finding.
SegmentLink link_of(runtime::World& world, const Segment& segment) {
  const auto named = world.open(segment.path(log_suffix), runtime::OpenMode::read);
  if (!named) return named.error() == runtime::IoError::not_found ? SegmentLink::deleted : SegmentLink::intact;
  const auto differs = [&](auto property) {
    const auto ours = (*segment.file().*property)();
    const auto theirs = (**named.*property)();
    return ours && theirs && *ours != *theirs;
  };
  return differs(&runtime::File::size) || differs(&runtime::File::modified_at) ? SegmentLink::replaced : SegmentLink::intact;
}

class SegmentRelinker {
 public:
  SegmentRelinker(LogState& log, std::shared_ptr<Segment> segment)
      : log_{log}, segment_{std::move(segment)}, path_{segment_->path(log_suffix)}, revision_{segment_->revision()} {}

  void run(RelinkResult& result) {
    if (!is_current() || link_of(log_.world, *segment_) == SegmentLink::intact || !confirm()) return;
    ++result.found;
    const Offset from = segment_->base_offset();
    const Offset to = end_of_segment(log_, *segment_);
    const bool is_replaced = link_ == SegmentLink::replaced;
    const std::string remedy = fmt::format(
        "the broker writes {} again from the file that it has open{}; if no log-repaired follows, check the directory and its "
        "free space before you stop this broker",
        path_, is_replaced ? ", and adds .replaced to the name of the other file" : "");
    log_.world.emit(runtime::EventName::log_damaged, {{"partition", log_.name()},
                                                      {"from", from.value()},
                                                      {"to", to.value()},
                                                      {"reason", is_replaced ? "segment-replaced" : "segment-deleted"},
                                                      {"remedy", remedy}});
    if (!restore()) return (void)remove_if_exists(log_.world, temporary_path());
    ++result.restored;
    log_.world.emit(runtime::EventName::log_repaired,
                    {{"partition", log_.name()}, {"end", log_.log_end.value()}, {"from", from.value()}, {"to", to.value()}});
  }

 private:
  [[nodiscard]] std::string temporary_path() const { return path_ + ".relink" + std::string{temporary_suffix}; }

  // A move to another directory copies the open file too.
  [[nodiscard]] bool is_current() const {
    return log_.usable() && !log_.truncating && log_.moves_in_progress == 0 && segment_->revision() == revision_ &&
           log_.segment_of(segment_->base_offset()) == segment_;
  }

  // Without the locks, an append or a cleaner's swap looks like a finding.
  [[nodiscard]] bool confirm() {
    const std::lock_guard turn{log_.writing};
    const std::lock_guard no_swap{log_.swapping};
    if (is_current()) link_ = link_of(log_.world, *segment_);
    return link_ != SegmentLink::intact && is_current();
  }

  // Copies durably up to the segment's present size.
  [[nodiscard]] bool extend_copy() {
    constexpr std::uint64_t piece_bytes = std::uint64_t{256} << 10U;
    ByteBuffer buffer;
    for (const std::uint64_t end = segment_->size(); copied_ < end; copied_ += buffer.size()) {
      buffer.resize(static_cast<std::size_t>(std::min(end - copied_, piece_bytes)));
      const auto read = runtime::pread_full(*segment_->file(), buffer, copied_);
      if (!read || *read < buffer.size() || !is_current() || !runtime::pwrite_all(*copy_, buffer, copied_)) return false;
      yield_to_requests(log_.world);
    }
    return copy_->sync().has_value();
  }

  // Flushes, rolls and the cleaner hold segments across waits.
  [[nodiscard]] bool wait_until_idle() const {
    const Instant deadline = log_.world.now() + std::chrono::seconds{1};
    while (log_.flushing || log_.background.inside() > 0) {
      if (log_.world.now() >= deadline) return false;
      log_.world.sleep_until(log_.world.now() + std::chrono::milliseconds{1});
    }
    return true;
  }

  // Appends wait only for the bytes that arrived during the copy.
  [[nodiscard]] bool restore() {
    auto file = log_.world.open(temporary_path(), runtime::OpenMode::create);
    if (!file || !(*file)->truncate(0)) return false;
    copy_ = std::move(*file);
    if (!extend_copy()) return false;
    (void)segment_->load_indexes();  // rebuilds those that were deleted too
    const std::lock_guard turn{log_.writing};
    if (!is_current() || !log_.flush_until(log_.log_end) || !wait_until_idle()) return false;
    const std::lock_guard no_swap{log_.swapping};
    if (!extend_copy() || !is_current()) return false;
    write_missing_indexes();
    if (!is_current()) return false;
    if (link_of(log_.world, *segment_) == SegmentLink::replaced && !log_.world.rename(path_, path_ + ".replaced")) return false;
    if (!log_.world.rename(temporary_path(), path_)) return false;
    adopt_copy()->drop_indexes();
    const auto synced = log_.world.sync_dir(log_.path);
    if (!synced) (void)log_.failed(synced.error(), "repair");
    return synced.has_value();
  }

  // Does not wait. Reads, flushes and cleaner passes that began on the old file start again.
  std::shared_ptr<Segment> adopt_copy() {
    std::shared_ptr<Segment> moved = segment_->moved_to(std::move(copy_));
    (void)log_.commit(edit::ReplaceSegments{moved});
    ++log_.truncations;
    ++log_.swaps;
    log_.check_invariants();
    return moved;
  }

  // The indexes are loaded.
  [[nodiscard]] bool lacks_index_file() const {
    const auto exists = [&](std::string_view suffix) {
      return log_.world.open(segment_->path(suffix), runtime::OpenMode::read).has_value();
    };
    const auto aborted = segment_->transactions();
    const bool has_aborted = aborted && !(*aborted)->entries().empty();
    return segment_->has_lost_transactions() || (has_aborted && !exists(transaction_index_suffix)) || !exists(index_suffix) ||
           !exists(time_index_suffix);
  }

  // This precedes the rename, or a crash could leave a segment that seems to have no aborted transaction.
  // After a failure the indexes stay in memory, and a start rebuilds them.
  void write_missing_indexes() {
    if (!segment_->sealed()) return segment_->forget_index_files();
    // A reader may evict the indexes during the check.
    if (!segment_->load_indexes() || !lacks_index_file() || !segment_->load_indexes()) return;
    segment_->forget_index_files();
    if (segment_->write_indexes(true)) return;
    // A start notices a missing transaction index only if the offset index is missing too.
    if (segment_->remove_index_file(index_suffix) && segment_->has_lost_transactions()) {
      (void)segment_->remove_index_file(transaction_index_suffix);
    }
  }

  LogState& log_;
  std::shared_ptr<Segment> segment_;
  std::string path_;
  std::uint64_t revision_;
  SegmentLink link_ = SegmentLink::intact;
  std::shared_ptr<runtime::File> copy_;
  std::uint64_t copied_ = 0;
};

}  // namespace

RelinkResult relink_segments(Log& log) {
  LogState& state = log.state();
  RelinkResult result;
  const std::vector<std::weak_ptr<Segment>> segments{state.segments.begin(), state.segments.end()};
  for (const auto& entry : segments) {
    if (std::shared_ptr<Segment> segment = entry.lock()) SegmentRelinker{state, std::move(segment)}.run(result);
  }
  return result;
}

}  // namespace squall::log
