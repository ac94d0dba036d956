#include "core/log/cleaner/swap.h"

#include <algorithm>
#include <mutex>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/cleaner/pause.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

class SegmentSwap {
 public:
  SegmentSwap(LogState& log, std::span<const SourceSegment> group, std::shared_ptr<Segment> cleaned,
              std::span<const std::string_view> index_suffixes)
      : log_{log}, group_{group}, cleaned_{std::move(cleaned)}, index_suffixes_{index_suffixes} {}

  runtime::Result<void> run() {
    announce<"cleaner: swap step written">();
    auto done = end_step<"cleaner: swap step staged">({});
    if (done) done = end_step<"cleaner: swap step committed">(commit());
    if (done) switch_readers();
    if (done) done = end_step<"cleaner: swap step retired">(retire());
    // Kafka's recovery deletes the indexes that it finds next to a `.log.swap`, so the log goes first.
    if (done) done = end_step<"cleaner: swap step installed">(rename(log_suffix, swap_suffix, ""));
    if (done) done = end_step<"cleaner: swap step done">(rename_indexes(swap_suffix, ""));
    if (!done) return done;
    cleaned_->set_installed();
    cleaned_->drop_indexes();
    return {};
  }

 private:
  // The last word of the probe names the step.
  template <PointName probe>
  void announce() {
    const std::string_view text{probe.text};
    reached<probe>();
    log_.world.emit(
        runtime::EventName::segment_swap,
        {{"partition", log_.name()}, {"base", cleaned_->base_offset().value()}, {"step", text.substr(text.rfind(' ') + 1)}});
  }

  template <PointName probe>
  runtime::Result<void> end_step(runtime::Result<void> done) {
    if (done) done = log_.world.sync_dir(log_.path);
    if (done) announce<probe>();
    return done;
  }

  runtime::Result<void> rename(std::string_view suffix, std::string_view from, std::string_view to) {
    const std::string path = cleaned_->path(suffix);
    return log_.world.rename(path + std::string{from}, path + std::string{to});
  }

  runtime::Result<void> rename_indexes(std::string_view from, std::string_view to) {
    for (const std::string_view suffix : index_suffixes_) {
      if (auto renamed = rename(suffix, from, to); !renamed) return renamed;
    }
    return {};
  }

  runtime::Result<void> commit() {
    if (auto renamed = rename_indexes(cleaned_suffix, swap_suffix); !renamed) return renamed;
    return rename(log_suffix, cleaned_suffix, swap_suffix);
  }

  // Does not wait. File ranges that were read earlier keep the old files open.
  void switch_readers() {
    const auto first = std::ranges::find(log_.segments, group_.front().segment);
    SQUALL_ASSERT(log_.segments.end() - first > std::ssize(group_), "the active segment is never replaced");
    SQUALL_ASSERT(first[std::ssize(group_)]->base_offset() == group_.back().end, "a swap replaces exactly the cleaned range");
    (void)log_.commit(edit::ReplaceSegments{cleaned_, group_.size()});
    for (const SourceSegment& source : group_) source.segment->set_replaced();
    ++log_.swaps;
    log_.check_invariants();
  }

  // A replay from a snapshot inside the group could miss a marker that is gone. The snapshot at its base stays.
  runtime::Result<void> retire() {
    SQUALL_ASSERT(group_.front().segment->is_replaced(), "readers use the cleaned segment before the old files are removed");
    const auto entries = log_.world.list(log_.path);
    if (!entries) return std::unexpected(entries.error());
    for (const runtime::DirectoryEntry& entry : *entries) {
      const auto name = parse_segment_file_name(entry.name);
      if (!name || name->base < cleaned_->base_offset() || name->base >= group_.back().end) continue;
      const bool is_inner_snapshot = name->suffix == snapshot_suffix && name->base != cleaned_->base_offset();
      if (!is_inner_snapshot && !is_segment_suffix(name->suffix)) continue;
      const std::string path = log_.path + "/" + entry.name;
      std::string deleted = path + std::string{deleted_suffix};
      if (auto renamed = log_.world.rename(path, deleted); !renamed) return renamed;
      log_.dir->delete_later({std::move(deleted)}, log_.config->file_delete_delay_ms);
    }
    return {};
  }

  LogState& log_;
  std::span<const SourceSegment> group_;
  std::shared_ptr<Segment> cleaned_;
  std::span<const std::string_view> index_suffixes_;
};

}  // namespace

std::expected<void, LogError> swap_segments(LogState& log, std::span<const SourceSegment> group,
                                            const std::shared_ptr<Segment>& cleaned,
                                            std::span<const std::string_view> index_suffixes) {
  SQUALL_ASSERT(log.swapping.locked() && cleaned->base_offset() == group.front().segment->base_offset(),
                "a swap holds the lock, and keeps the base offset");
  SQUALL_ASSERT(group.back().end <= log.high_watermark, "only committed records are compacted");
  SQUALL_ASSERT(group.back().end <= log.recovery_point, "only flushed records are compacted");
  SQUALL_ASSERT(log.cleaning_pauses == 0 && log.moves_in_progress == 0 && !log.truncating,
                "no swap starts during a pause, move or truncation");
  SQUALL_ASSERT(cleaned->sealed() && cleaned->indexes_durable(), "a cleaned segment is complete before its swap");
  if (auto done = SegmentSwap{log, group, cleaned, index_suffixes}.run(); !done) {
    return std::unexpected(log.dir->fail(done.error(), "swap segments"));
  }
  (void)log.commit(edit::Progress{});
  return {};
}

CleaningPause::CleaningPause(Log& log) : log_{log.shared_from_this()} {
  const std::scoped_lock no_swap{log_->state().swapping};
  ++log_->state().cleaning_pauses;
}

CleaningPause::~CleaningPause() { --log_->state().cleaning_pauses; }

}  // namespace squall::log
