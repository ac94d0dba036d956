// The state of a log's active segment at a flushed offset, so that recovery reads only the batches after it
// (docs/reference/formats/checkpoints.md).
//
// The file is a cache. Recovery ignores it unless its last batch is still in the same place.
//
// Invariant: the file describes only flushed batches. It follows their flush, and a truncation removes it before the next
// append.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <vector>

#include "core/log/log_error.h"
#include "core/log/producers/producer_state.h"
#include "core/log/segment/indexes.h"
#include "core/log/segment/segment_record.h"
#include "core/runtime/io.h"

namespace squall::log {

struct LogState;

inline constexpr std::string_view recovery_checkpoint_name = "recovery-checkpoint";

struct RecoveryCheckpoint {
  SegmentRecord segment;
  OffsetIndex offsets;
  TimeIndex times;
  TransactionIndex transactions;
  std::vector<ProducerEntry> producers;
};

// The bytes of the active segment that no checkpoint covers. It is 0 if the log cannot get a checkpoint now.
[[nodiscard]] std::uint64_t bytes_without_checkpoint(const LogState& log);
[[nodiscard]] bool is_checkpoint_due(const LogState& log);
// How much of the active segment the file claims to cover. It is not verified. May wait.
[[nodiscard]] std::uint64_t read_checkpointed_size(LogState& log);

// Flushes the log and replaces its checkpoint. A full disk or a concurrent change of the log leaves the old one. May wait.
void write_recovery_checkpoint(LogState& log);

// Returns the checkpoint if it describes the start of the segment at `index`. May wait.
[[nodiscard]] std::expected<std::optional<RecoveryCheckpoint>, LogError> read_recovery_checkpoint(LogState& log,
                                                                                                  std::size_t index);

// Call it when the producer state is rebuilt, because a repair can change that state without moving a batch. May wait.
[[nodiscard]] runtime::Result<void> remove_recovery_checkpoint(LogState& log);

}  // namespace squall::log
