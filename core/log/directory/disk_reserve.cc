// The reserve file of a log directory: disk space that a restart on a full disk frees for recovery and retention, which must
// both write before anything can be deleted. The reserve is best effort: its errors never fail a directory.
#include <algorithm>

#include "core/log/files.h"
#include "core/log/manager/manager_state.h"
#include "core/log/partition/log_state.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

std::string reserve_path(const LogDir& dir) { return dir.path() + "/" + std::string{disk_reserve_name}; }

std::uint64_t reserve_size(const runtime::DiskSpace& space, std::uint64_t wanted) {
  return std::min(wanted, space.total_bytes / 16);
}

}  // namespace

bool ManagerState::release_reserve(const LogDir& dir) {
  if (!world.remove(reserve_path(dir))) return false;
  (void)world.sync_dir(dir.path());  // a journaling file system reuses blocks only after a commit
  return true;
}

void ManagerState::release_reserves() {
  if (options.reserve_bytes == 0) return;
  for (const auto& dir : dirs) {
    if (!dir->online()) continue;
    const auto space = world.space(dir->path());
    if (space && dir->inode_reserve.release_if_exhausted(world, dir->path(), *space)) dir->started_full = true;
    if (!space || space->usable_bytes >= reserve_size(*space, options.reserve_bytes)) continue;
    dir->started_full = true;
    const bool released = release_reserve(*dir);
    world.emit(runtime::EventName::disk_full, {{"dir", dir->path()},
                                               {"action", released ? "released the reserve to start and apply retention"
                                                                   : "no reserve to release; free some space"}});
  }
}

// A partial reserve takes most of the free space. If retention frees nothing, producers fill the rest, and the next start needs
// the reserve again.
void ManagerState::restore_reserves() {
  for (const auto& dir : dirs) {
    if (dir->online()) dir->inode_reserve.update(world, dir->path());
    if (!dir->online() || (dir->reserved_bytes > 0 && !dir->short_of_space)) continue;
    const auto space = world.space(dir->path());
    if (!space) continue;
    const std::uint64_t wanted = reserve_size(*space, options.reserve_bytes);
    dir->space_guard.set_reserve(wanted);
    const std::uint64_t size = std::min(wanted, (space->usable_bytes + dir->reserved_bytes) / 8 * 7);
    if (size > dir->reserved_bytes) {
      const auto file = world.open(reserve_path(*dir), runtime::OpenMode::create);
      if (file && dir->reserved_bytes == 0) (void)(*file)->truncate(0);  // an earlier process may have reserved more
      if (file && (*file)->preallocate(size)) dir->reserved_bytes = size;
    }
    dir->short_of_space = dir->reserved_bytes < wanted;
    if (dir->short_of_space) dir->expedite_deletions();
  }
}

// The first periodic retention check is minutes away, and producers would fill the freed space before it. Retention stops at
// the high watermark, which after a crash moves only once the partition has a leader, so it is repeated for some 20 seconds.
void ManagerState::start_reclaiming() {
  if (std::ranges::none_of(dirs, [](const auto& dir) { return dir->started_full; })) return;
  reclaim_space();
  auto inside = gate_.enter();
  if (!inside) return;
  world.spawn("log-reclaim", [self = shared_from_this(), in = std::move(*inside)] {
    for (Duration pause = std::chrono::milliseconds{5}; pause < std::chrono::seconds{20}; pause *= 2) {
      if (self->stopped_.wait_until(self->world.now() + pause, [&] { return self->stopping_; })) return;
      self->reclaim_space();
    }
  });
}

void ManagerState::reclaim_space() {
  for (const auto& log : all()) {
    if (stopping_) return;
    if (!log->dir().started_full) continue;
    // Without its topic's settings, a log has the broker's default retention, which may be shorter.
    if (!options.knows_topic || !options.knows_topic(log->partition().topic)) continue;
    log->set_config(std::make_shared<const LogConfig>(options.config_of(log->partition().topic)));
    const Offset before = log->log_start_offset();
    (void)log->delete_old_segments();
    log->dir().expedite_deletions();
    if (log->log_start_offset() != before && options.on_log_start_moved) options.on_log_start_moved(log->partition());
  }
}

}  // namespace squall::log
