#include "core/log/cleaner/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <mutex>

#include "core/base/crc32c.h"
#include "core/base/reached.h"
#include "core/log/cleaner/coordination.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

std::string history_path(const LogState& log) { return fmt::format("{}/{}", log.path, compaction_history_name); }

CompactionHistory raised_history(const CompactionHistory& old, const CompactionHistory& update) {
  return {.cleaned_end = std::max(old.cleaned_end, update.cleaned_end),
          .removed_end = std::max(old.removed_end, update.removed_end),
          .inherited_end = std::max(old.inherited_end, update.inherited_end),
          .inherited_epoch = std::max(old.inherited_epoch, update.inherited_epoch),
          .copy_removed_end = std::max(old.copy_removed_end, update.copy_removed_end),
          .copy_started_ms = std::max(old.copy_started_ms, update.copy_started_ms)};
}

runtime::Result<CompactionHistory> read_history(LogState& log) {
  if (log.lacks_files) return CompactionHistory{};
  const auto bytes = read_file(log.world, history_path(log));
  if (!bytes) return std::unexpected(bytes.error());
  const std::optional<ByteBuffer>& file = *bytes;
  const CompactionHistory unknown{.cleaned_end = log.high_watermark, .removed_end = log.log_end};
  const CompactionHistory stored = file ? parse_compaction_history(as_text(*file)).value_or(unknown) : CompactionHistory{};
  // Kafka or an older release has cleaned the log, or the file is lost or old.
  const Offset cleaned_end = log.dir->cleaned_end(log.partition).value_or(Offset{0});
  if (cleaned_end <= stored.cleaned_end) return stored;
  reached<"cleaner: a log was cleaned without a history">();
  return raised_history(stored, {.cleaned_end = cleaned_end, .removed_end = cleaned_end});
}

}  // namespace

std::string to_text(const CompactionHistory& history) {
  const std::string fields = fmt::format("{} {} {} {} {} {}", history.cleaned_end, history.removed_end, history.inherited_end,
                                         history.inherited_epoch, history.copy_removed_end, history.copy_started_ms);
  return fmt::format("0\n1\n{} {}\n", fields, crc32c(as_bytes(fields)));
}

std::optional<CompactionHistory> parse_compaction_history(std::string_view text) {
  std::array<std::int64_t, 6> numbers{};
  CheckpointReader reader{text};
  const auto fields = reader.header() ? reader.line(numbers.size() + 1) : std::nullopt;
  if (!fields) return std::nullopt;
  for (std::size_t i = 0; i < numbers.size(); ++i) numbers[i] = parse_number<std::int64_t>((*fields)[i]).value_or(0);
  const CompactionHistory history{.cleaned_end = Offset{numbers[0]},
                                  .removed_end = Offset{numbers[1]},
                                  .inherited_end = Offset{numbers[2]},
                                  .inherited_epoch = LeaderEpoch{static_cast<std::int32_t>(numbers[3])},
                                  .copy_removed_end = Offset{numbers[4]},
                                  .copy_started_ms = numbers[5]};
  // This compares the checksum, and rejects every field that is not a number.
  return to_text(history) == text ? std::optional{history} : std::nullopt;
}

runtime::Result<CompactionHistory> compaction_history(LogState& log) {
  std::optional<CompactionHistory>& known = compaction_of(log).history;
  if (known) return *known;
  const auto stored = read_history(log);
  if (!stored) return stored;
  if (!known) known = *stored;  // another fiber may have read and updated it meanwhile
  return *known;
}

runtime::Result<void> update_compaction_history(LogState& log, const CompactionHistory& update, HistoryUpdate kind) {
  // Removal and shutdown wait, so the path stays valid.
  const auto inside = log.background.enter();
  if (!inside || !log.usable()) return std::unexpected(runtime::IoError::io_failure);
  CompactionState& state = compaction_of(log);
  const std::scoped_lock turn{state.storing};
  const auto old = compaction_history(log);
  if (!old) return std::unexpected(old.error());
  const CompactionHistory next = kind == HistoryUpdate::raise ? raised_history(*old, update) : update;
  if (next == *old) return {};
  if (auto written = write_file_atomically(log.world, history_path(log), as_bytes(to_text(next))); !written) {
    const bool is_shortage =
        written.error() == runtime::IoError::no_space || written.error() == runtime::IoError::too_many_open;
    if (!is_shortage) (void)log.failed(written.error(), compaction_history_name);
    return written;
  }
  state.history = next;
  return {};
}

}  // namespace squall::log
