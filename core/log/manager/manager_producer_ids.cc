// Keeps the directories' bounds for producer ids up to date (core/log/directory/producer_id_bound.h).
#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "core/base/reached.h"
#include "core/log/manager/manager_state.h"

namespace squall::log {

// A directory that fails to write its manifest repeats that with its next periodic checkpoint.
void ManagerState::write_producer_id_bounds() {
  for (const auto& dir : dirs) {
    auto inside = gate_.enter();
    if (!inside || !dir->producer_ids.is_stored || !dir->online()) continue;
    dir->producer_ids.needs_write = true;
    if (std::exchange(dir->producer_ids.is_writing, true)) continue;
    world.spawn("log-producer-ids", [self = shared_from_this(), in = std::move(*inside), dir] {
      ProducerIdBound& bound = dir->producer_ids;
      while (std::exchange(bound.needs_write, false)) {
        const std::int64_t highest = bound.given_out;
        dir->note_new_generation();
        if (dir->checkpoint_recovery_points(Shortage::returns_error)) bound.written = highest;
        self->bound_written_.notify_all();
      }
      bound.is_writing = false;
    });
  }
}

// A start takes the highest bound of all directories, so a write to any of them suffices.
bool ManagerState::raise_producer_id_bound(std::int64_t highest) {
  constexpr Duration patience = std::chrono::seconds{2};
  const auto any = [this](const auto& test) {
    return std::ranges::any_of(dirs, [&](const auto& dir) { return dir->online() && test(dir->producer_ids); });
  };
  const auto covers = [highest](const ProducerIdBound& bound) {
    return bound.written >= highest || (!bound.has_new_block && bound.at_start.value_or(-1) >= highest);
  };
  for (const auto& dir : dirs) dir->producer_ids.given_out = std::max(dir->producer_ids.given_out, highest);
  if (!any([](const ProducerIdBound& bound) { return bound.is_stored && !bound.has_other_sources; }) || any(covers))
    return true;
  for (const auto& dir : dirs) dir->producer_ids.is_stored = true;
  write_producer_id_bounds();
  const auto has_ended = [&] { return any(covers) || !any([](const ProducerIdBound& bound) { return bound.is_writing; }); };
  (void)bound_written_.wait_until(world.now() + patience, has_ended);
  if (!any(covers)) reached<"log: no directory stores the bound for producer ids in time">();
  return any(covers);
}

bool LogManager::may_know_producer_ids_from(std::int64_t first) const {
  return std::ranges::any_of(state_->dirs, [first](const auto& dir) { return dir->producer_ids.may_hide_ids_from(first); });
}

void LogManager::expect_producer_ids_below(std::int64_t end) { (void)state_->raise_producer_id_bound(end - 1); }

bool LogManager::store_producer_id_bound(std::int64_t highest) {
  for (const auto& dir : state_->dirs) dir->producer_ids.has_new_block = true;
  return state_->raise_producer_id_bound(highest);
}

void LogManager::expect_foreign_producer_ids() {
  bool is_new = false;
  for (const auto& dir : state_->dirs) {
    if (std::exchange(dir->producer_ids.has_other_sources, true)) continue;
    is_new = true;
    // The crash may have come before the last process could remove the bound.
    if (!dir->was_clean) dir->producer_ids.at_start.reset();
  }
  if (is_new) state_->write_producer_id_bounds();
}

}  // namespace squall::log
