// Resolves two copies of one partition's log. They arise if the log directory with the old copy is offline while the topic is
// deleted and created again, or while the replica is reassigned to another broker and back. A log that is created while any
// directory is offline therefore gets a marker file. A marker for a whole directory (core/log/directory/lost_dirs.h) counts
// too.
#pragma once

#include <expected>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "core/base/random.h"
#include "core/base/uuid.h"
#include "core/log/directory/log_dir.h"
#include "core/log/topic_partition.h"
#include "core/runtime/world.h"

namespace squall::log {

inline constexpr std::string_view new_log_suffix = ".new-log";

// Durable when it returns. An I/O error fails `dir`.
[[nodiscard]] std::expected<void, LogError> mark_new_log(runtime::World& world, LogDir& dir, const TopicPartition& partition,
                                                         Uuid topic_id);

// `copies` are the directories that hold a log of `partition`. `markers` are the names of the marker files in all online
// directories, because a move leaves the marker in its source. These copies become strays, in this order:
//   0. A placeholder for a copy whose directory has returned. It is deleted if it is empty.
//   1. An empty copy of a marked log.
//   2. A copy whose directory was offline while a marked log was in use, unless the reverse is also true
//      (core/log/directory/online_dirs.h) or the copy ends in a later leader epoch.
//   3. A copy with another topic id than the only marked log.
//   4. A copy of a marked log whose batches are all in another copy (core/log/move/copy_comparison.h).
//   5. All but one of the diverged copies of a marked log (core/log/move/diverged_copies.h).
// Returns whether one copy is left. An I/O error fails the directory.
[[nodiscard]] bool set_replaced_logs_aside(runtime::World& world, std::span<LogDir* const> copies,
                                           const TopicPartition& partition, const std::set<std::string>& markers, Random& ids);

// Whether each remaining copy has its own topic id, and one is marked. Only the cluster's metadata can choose then.
[[nodiscard]] bool are_of_different_topics(runtime::World& world, std::span<LogDir* const> copies,
                                           const TopicPartition& partition, const std::set<std::string>& markers);

// `<name>.<id>-<kind>`, shortened to fit a file name.
[[nodiscard]] std::string retired_directory_name(const TopicPartition& partition, Uuid id, std::string_view kind);

}  // namespace squall::log
