// Chooses between copies of one partition's log if none contains the others.
//
// The directories do not record which copy was used last, and either may hold committed records that the other lacks. The copy
// with the latest leader epoch is the best guess. It is listed as damaged (core/log/damage/damage.h) unless the guess is known
// to be right, so that it leads only after a leader or the cluster's metadata has confirmed it.
#pragma once

#include <span>
#include <string_view>

#include "core/log/directory/log_dir.h"
#include "core/log/topic_partition.h"

namespace squall::log {

// The reason in the `log-damaged` event of such a choice. The damage is listed as `end-missing` or `corrupt-batch`.
inline constexpr std::string_view diverged_copies_reason = "diverged-copies";

// Returns the directory of the copy to keep. Its damage is durable by then, so the caller may set the other copies aside.
// Null if a disk is full, or after an I/O error, which fails the directory. Reads all copies. Call it before they are loaded.
[[nodiscard]] LogDir* choose_diverged_copy(std::span<LogDir* const> copies, const TopicPartition& partition);

// Whether all of the log's damage is the doubt that `choose_diverged_copy` has listed. May wait.
[[nodiscard]] bool is_chosen_copy(runtime::World& world, const Log& log);

// Whether the copy stands in for one in an absent directory, and was neither repaired nor accepted since. Like the next
// function, it is for logs that are not loaded yet, and an I/O error fails `dir`.
[[nodiscard]] bool is_placeholder_copy(LogDir& dir, const TopicPartition& partition);
// Forgets the damage of a copy that was set aside, which the remaining copy would otherwise inherit.
void unlist_copy(LogDir& dir, const TopicPartition& partition);

}  // namespace squall::log
