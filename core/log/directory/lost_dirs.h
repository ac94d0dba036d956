// The empty file `<directory id>.lost-dir` says that the broker has run without that directory, and may have created its logs
// again. It lets a start choose between two copies when the directory returns (core/log/manager/replaced_logs.h).
//
// All calls may wait. If a marker cannot be written, such a start fails and names the copies.
#pragma once

#include "core/base/uuid.h"
#include "core/runtime/world.h"

namespace squall::log {

class LogDir;
class LogManager;

// Writes the marker to each online directory.
void mark_lost_directory(runtime::World& world, const LogManager& logs, Uuid lost);
// Removes the markers for the node's present directories, if all are online: `LogManager::open` has compared their logs.
void unmark_returned_directories(runtime::World& world, const LogManager& logs);
// Whether `dir` has a marker for `other`. An I/O error fails `dir`.
[[nodiscard]] bool has_lost_marker(LogDir& dir, const LogDir& other);

}  // namespace squall::log
