// Keeps the directories' bounds for producer ids up to date (core/log/directory/producer_id_bound.h).
#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "core/base/reached.h"
#include "core/log/manager/manager_state.h"

namespace squall::log {

// A start takes the highest bound of all directories, so one write suffices. A directory that fails to write its manifest
// repeats that with its next periodic checkpoint.
bool ManagerState::write_producer_id_bounds(Instant deadline) {
  struct Writes {
    explicit Writes(runtime::World& its_world) : ended{its_world} {}
    runtime::Condition ended;
    std::size_t pending = 0;
    bool has_succeeded = false;
  };
  const auto writes = std::make_shared<Writes>(world);
  for (const auto& dir : dirs) {
    if (!dir->producer_ids.is_stored || !dir->online()) continue;
    auto inside = gate_.enter();
    if (!inside) return false;
    dir->note_new_generation();
    ++writes->pending;
    world.spawn("log-producer-ids", [self = shared_from_this(), in = std::move(*inside), dir, writes] {
      if (dir->checkpoint_recovery_points(Shortage::returns_error)) writes->has_succeeded = true;
      --writes->pending;
      writes->ended.notify_all();
    });
  }
  if (writes->pending == 0) return true;
  if (deadline > world.now())
    (void)writes->ended.wait_until(deadline, [&] { return writes->has_succeeded || writes->pending == 0; });
  return writes->has_succeeded;
}

bool LogManager::may_know_producer_ids_from(std::int64_t first) const {
  return std::ranges::any_of(state_->dirs, [first](const auto& dir) { return dir->producer_ids.may_hide_ids_from(first); });
}

bool LogManager::store_producer_id_bound(std::int64_t highest) {
  constexpr Duration patience = std::chrono::seconds{2};
  bool needs_write = false;
  for (const auto& dir : state_->dirs) {
    ProducerIdBound& bound = dir->producer_ids;
    const bool is_covered = bound.given_out < 0 && bound.at_start.value_or(-1) >= highest;
    needs_write = needs_write || !(bound.has_other_sources || is_covered);
    bound.given_out = std::max(bound.given_out, highest);
  }
  if (!needs_write || state_->write_producer_id_bounds(state_->world.now() + patience)) return true;
  reached<"log: no directory can store the bound for producer ids">();
  return false;
}

void LogManager::expect_foreign_producer_ids() {
  bool is_new = false;
  for (const auto& dir : state_->dirs) {
    if (std::exchange(dir->producer_ids.has_other_sources, true)) continue;
    is_new = true;
    // The crash may have come before the last process could remove the bound.
    if (!dir->was_clean) dir->producer_ids.at_start.reset();
  }
  if (is_new) (void)state_->write_producer_id_bounds(state_->world.now());
}

}  // namespace squall::log
