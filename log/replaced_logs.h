// Resolves two copies of one partition's log. They arise if a topic is deleted and created again while the log directory with
// the old copy is offline. A log that is created while any directory is offline therefore gets a marker file.
#pragma once

#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/uuid.h"
#include "log/log_dir.h"
#include "log/topic_partition.h"
#include "runtime/world.h"

namespace squall::log {

inline constexpr std::string_view new_log_suffix = ".new-log";

// Durable when it returns. An I/O error fails `dir`.
[[nodiscard]] std::expected<void, LogError> mark_new_log(runtime::World& world, LogDir& dir, const TopicPartition& partition,
                                                         Uuid topic_id);

// `copies` are the directories that hold a log of `partition`. If exactly one of those logs is marked, the others that have
// another topic id become strays. So does an empty copy of a marked log. An I/O error fails the directory.
void set_replaced_logs_aside(runtime::World& world, std::span<LogDir* const> copies, const TopicPartition& partition,
                             Random& ids);

// `<name>.<id>-<kind>`, shortened to fit a file name.
[[nodiscard]] std::string retired_directory_name(const TopicPartition& partition, Uuid id, std::string_view kind);

}  // namespace squall::log
