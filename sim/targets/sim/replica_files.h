// The batches in the files of a log, read from a virtual disk as reads would show them, without cost or delay.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/targets/logged_batch.h"
#include "sim/targets/node_inspector.h"
#include "sim/targets/replica_content.h"
#include "sim/world/node.h"

namespace squall::scenarios {

// `path` is the directory of the log.
[[nodiscard]] std::vector<StoredBatch> stored_batches(sim::Node& node, const std::string& path);
// Likewise, with their records. A segment swap that is in progress counts as complete.
[[nodiscard]] std::vector<LoggedBatch> logged_batches(sim::Node& node, const std::string& path, PreloadDetail detail);
// The base offset of the first batch that a power cut may lose.
[[nodiscard]] std::optional<Offset> first_unsynced_offset(sim::Node& node, const std::string& path);
// See `NodeInspector::read_log`.
[[nodiscard]] ByteBuffer read_log_files(sim::Node& node, const std::string& path, LogCursor& cursor, Offset until);

}  // namespace squall::scenarios
