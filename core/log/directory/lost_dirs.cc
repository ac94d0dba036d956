#include "core/log/directory/lost_dirs.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "core/log/log_manager.h"

namespace squall::log {
namespace {

std::string lost_marker_path(const std::string& dir, Uuid lost) { return fmt::format("{}/{}.lost-dir", dir, lost.to_string()); }

}  // namespace

void mark_lost_directory(runtime::World& world, const LogManager& logs, Uuid lost) {
  for (const LogDirInfo& dir : logs.dirs()) {
    if (dir.online) (void)write_file_atomically(world, lost_marker_path(dir.path, lost), {});
  }
}

void unmark_returned_directories(runtime::World& world, const LogManager& logs) {
  const std::vector<LogDirInfo> dirs = logs.dirs();
  if (!std::ranges::all_of(dirs, &LogDirInfo::online)) return;
  for (const LogDirInfo& dir : dirs) {
    for (const LogDirInfo& other : dirs) {
      if (&other != &dir) (void)remove_if_exists(world, lost_marker_path(dir.path, other.directory_id));
    }
  }
}

bool has_lost_marker(LogDir& dir, const LogDir& other) {
  const auto bytes = read_file(dir.world(), lost_marker_path(dir.path(), other.directory_id));
  if (!bytes) (void)dir.fail(bytes.error(), "compare logs");
  return bytes && bytes->has_value();
}

}  // namespace squall::log
