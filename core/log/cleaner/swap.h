// Replaces a group of segments by its cleaned version, with Kafka's file names and order of steps.
//
// Directory entries can survive a power cut in any order, so the directory is synced after each step:
//
//   written    the new files are complete and durable, with the suffix `.cleaned`. The manifest accepts either version
//   staged     their directory entries are durable
//   committed  they have the suffix `.swap`. Recovery completes a swap if no `.cleaned` file is left, and undoes it otherwise
//   retired    the old files have the suffix `.deleted`
//   installed  the new `.log` has its final name
//   done       so have its indexes
#pragma once

#include <expected>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/log/cleaner/plan.h"
#include "core/log/recovery/recovery.h"

namespace squall::log {

// The `.cleaned` files of `cleaned` are durable; `suffixes` lists its indexes. The caller holds `log.swapping` and is inside
// `log.background`, and `group` is still part of the log. An error takes the directory offline. May wait.
[[nodiscard]] std::expected<void, LogError> swap_segments(LogState& log, std::span<const SourceSegment> group,
                                                          const std::shared_ptr<Segment>& cleaned,
                                                          std::span<const std::string_view> index_suffixes);

// Completes or undoes the swaps that `entries`, the log's directory, shows. Returns whether it changed any file. A crash at
// any point leaves a state that it handles again. May wait.
[[nodiscard]] std::expected<bool, LogError> recover_swaps(LogState& log, std::span<const runtime::DirectoryEntry> entries,
                                                          RecoveryReport& report);

}  // namespace squall::log
