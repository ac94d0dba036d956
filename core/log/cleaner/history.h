// How far compaction has changed one replica: the file `compaction-history` (docs/reference/formats/checkpoints.md).
//
// Invariant: the file is durable before the swap or the append that it describes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/types.h"
#include "core/runtime/io.h"

namespace squall::log {

struct LogState;

inline constexpr std::string_view compaction_history_name = "compaction-history";

struct CompactionHistory {
  // Records below this offset may have replaced older ones in this replica's own passes.
  Offset cleaned_end{0};
  // Tombstones and markers below this offset may be gone.
  Offset removed_end{0};
  // Like `cleaned_end`, for the batches that were copied from a cleaned log, and the leader epoch of the last such copy.
  Offset inherited_end{0};
  LeaderEpoch inherited_epoch = no_epoch;
  // The leader's `removed_end` and the wall-clock time when this replica was empty and began to copy it.
  Offset copy_removed_end{0};
  std::int64_t copy_started_ms = -1;

  bool operator==(const CompactionHistory&) const = default;
};

[[nodiscard]] std::string to_text(const CompactionHistory& history);
[[nodiscard]] std::optional<CompactionHistory> parse_compaction_history(std::string_view text);

// Reads the file at the first call. Cleaning that the file does not account for counts as having removed tombstones. May wait.
[[nodiscard]] runtime::Result<CompactionHistory> compaction_history(LogState& log);

enum class HistoryUpdate : std::uint8_t {
  raise,    // each field becomes the larger of its old and new value
  replace,  // only for an empty log
};

// Durable when it returns. After an error, the old history applies. The log has files, and the caller keeps a move from
// switching directories. May wait.
[[nodiscard]] runtime::Result<void> update_compaction_history(LogState& log, const CompactionHistory& update,
                                                              HistoryUpdate kind = HistoryUpdate::raise);

// Records that batches below `end` come from a replica whose history is unknown.
[[nodiscard]] inline runtime::Result<void> note_unknown_cleaning(LogState& log, Offset end) {
  return update_compaction_history(log, {.cleaned_end = end, .removed_end = end});
}

}  // namespace squall::log
