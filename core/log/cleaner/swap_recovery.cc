// Rows 2 and 3 of the table in core/log/recovery/recovery.h.
#include <algorithm>
#include <optional>

#include "core/base/reached.h"
#include "core/log/cleaner/swap.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

// The offset after the last batch of a file.
runtime::Result<Offset> end_offset_of_file(runtime::World& world, const std::string& path, Offset base) {
  auto file = world.open(path, runtime::OpenMode::read);
  if (!file) return std::unexpected(file.error());
  const auto size = (*file)->size();
  if (!size) return std::unexpected(size.error());
  BatchScanner scanner{**file, 0, *size};
  BatchInfo batch;
  Offset end = base;
  while (true) {
    const auto more = scanner.next(batch);
    if (!more && more.error().code == LogError::storage_error) return std::unexpected(more.error().io);
    if (!more || !*more) return end;
    end = batch.next_offset();
  }
}

class SwapRecovery {
 public:
  SwapRecovery(LogState& log, std::span<const runtime::DirectoryEntry> entries) : log_{log} {
    for (const runtime::DirectoryEntry& entry : entries) {
      const auto name = parse_segment_file_name(entry.name);
      if (entry.is_directory || !name) continue;
      (name->suffix.ends_with(cleaned_suffix) ? cleaned_
       : name->suffix.ends_with(swap_suffix)  ? swaps_
                                              : others_)
          .push_back(*name);
    }
  }

  [[nodiscard]] bool is_needed() const { return !cleaned_.empty() || !swaps_.empty(); }

  runtime::Result<void> run(RecoveryReport& report) {
    // The last process may have died before it synced the names that decide here.
    auto done = log_.world.sync_dir(log_.path);
    if (done && !cleaned_.empty()) {
      reached<"cleaner: recovery undoes a swap">();
      report.note(RecoveryCase::unfinished_file);
      done = undo();
    }
    if (done && !swaps_.empty()) {
      reached<"cleaner: recovery completes a swap">();
      report.note(RecoveryCase::finished_swap);
      done = complete();
    }
    return done;
  }

 private:
  [[nodiscard]] std::string path_of(const SegmentFileName& file) const {
    return log_.path + "/" + segment_file_name(file.base, file.suffix);
  }
  [[nodiscard]] static std::string_view final_suffix(const SegmentFileName& swap) {
    return swap.suffix.substr(0, swap.suffix.size() - swap_suffix.size());
  }

  runtime::Result<void> remove_durably(std::span<const SegmentFileName> files) {
    for (const SegmentFileName& file : files) {
      if (auto removed = remove_if_exists(log_.world, path_of(file)); !removed) return removed;
    }
    return log_.world.sync_dir(log_.path);
  }

  runtime::Result<void> install_durably(std::span<const SegmentFileName> swaps) {
    for (const SegmentFileName& swap : swaps) {
      if (auto renamed = log_.world.rename(path_of(swap), path_of({swap.base, final_suffix(swap)})); !renamed) return renamed;
    }
    return log_.world.sync_dir(log_.path);
  }

  // Kafka can split a segment into several, which it renames from the last to the first. The `.cleaned` files go last,
  // because only they show that the swap was not committed.
  runtime::Result<void> undo() {
    const Offset first = std::ranges::min(cleaned_, {}, &SegmentFileName::base).base;
    const auto uncommitted = std::ranges::lower_bound(swaps_, first, {}, &SegmentFileName::base);
    if (auto removed = remove_durably({uncommitted, swaps_.end()}); !removed) return removed;
    swaps_.erase(uncommitted, swaps_.end());
    return remove_durably(cleaned_);
  }

  runtime::Result<void> complete() {
    std::vector<SegmentFileName> logs;
    std::vector<SegmentFileName> indexes;
    std::vector<SegmentFileName> replaced;
    for (const SegmentFileName& swap : swaps_) (final_suffix(swap) == log_suffix ? logs : indexes).push_back(swap);
    for (const SegmentFileName& swap : logs) {
      const auto end = end_offset_of_file(log_.world, path_of(swap), swap.base);
      if (!end) return std::unexpected(end.error());
      for (const SegmentFileName& file : others_) {
        const bool is_inside = file.base > swap.base && file.base < *end;
        if (is_segment_suffix(file.suffix) ? is_inside || file.base == swap.base : is_inside) replaced.push_back(file);
      }
    }
    auto done = remove_durably(replaced);
    if (done) done = install_durably(logs);
    if (done) done = install_durably(indexes);
    return done;
  }

  LogState& log_;
  // By base offset. The suffixes point into the directory entries.
  std::vector<SegmentFileName> cleaned_;
  std::vector<SegmentFileName> swaps_;
  std::vector<SegmentFileName> others_;
};

}  // namespace

std::expected<bool, LogError> recover_swaps(LogState& log, std::span<const runtime::DirectoryEntry> entries,
                                            RecoveryReport& report) {
  SwapRecovery recovery{log, entries};
  if (!recovery.is_needed()) return false;
  if (auto done = recovery.run(report); !done) return log.failed(done.error(), "load");
  return true;
}

}  // namespace squall::log
