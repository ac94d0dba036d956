// Commits many logs at once: after recovery, and periodically.
#include <algorithm>
#include <functional>
#include <mutex>
#include <tuple>
#include <utility>
#include <vector>

#include "core/log/manager/manager_state.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/opening.h"
#include "core/log/recovery/recovery_checkpoint.h"
#include "core/runtime/together.h"

namespace squall::log {
namespace {

bool has_unwritten_rebuilt_index(const std::shared_ptr<Segment>& segment) {
  return segment->has_rebuilt_indexes() && !segment->is_damaged() && !segment->has_lost_transactions();
}

// No flush covers these segments, and their indexes stay in memory until they are written.
void store_rebuilt_indexes(LogState& log) {
  if (std::ranges::none_of(log.segments, has_unwritten_rebuilt_index)) return;
  const auto inside = log.background.enter();
  const std::unique_lock no_swap{log.swapping, std::try_to_lock};
  if (!inside || !no_swap || log.moves_in_progress > 0) return;
  for (const auto& segment : std::vector{log.segments}) {
    if (!log.usable() || !has_unwritten_rebuilt_index(segment)) continue;
    if (!segment->write_indexes(true)) return;  // the next round tries again
    log.used(segment);
  }
}

}  // namespace

// One write of each checkpoint covers all logs. It comes first, because the old checkpoints may contradict a new manifest.
void ManagerState::commit_recovered_logs(LogDir& dir) const {
  constexpr std::size_t fibers_max = 32;
  if (!dir.store_damage(Shortage::returns_error) || !skipped.empty() || !dir.store_recovered_offsets()) return;
  std::vector<std::shared_ptr<Log>> ready = all();
  std::erase_if(ready, [&](const auto& log) { return log->state().dir.get() != &dir || log->state().has_unchecked_gaps(); });
  const auto changed = std::ranges::count_if(ready, [](const auto& log) { return log->state().manifest.has_changed(); });
  std::size_t next = 0;
  runtime::together(world, "log-manifests", std::min(static_cast<std::size_t>(changed), fibers_max), [&] {
    while (next < ready.size()) finish_opening(ready[next++]->state());
  });
}

void ManagerState::check_gaps(Log& log) const {
  if (log.idle() != nullptr || !log.state().has_unchecked_gaps()) return;
  const TopicPartition& name = log.partition();
  if (is_partition_log(name) && options.knows_topic && !options.knows_topic(name.topic)) return;
  if (const LogConfig config = options.config_of(name.topic); config != log.config())
    log.set_config(std::make_shared<const LogConfig>(config));
  finish_opening(log.state());
}

// A change of leader touches many logs at once, and each write waits for three syncs.
void ManagerState::commit_progress(const LogDir& dir) const {
  constexpr std::size_t logs_per_fiber = 64;
  constexpr std::size_t fibers_max = 8;
  std::vector<std::shared_ptr<Log>> due;
  logs.for_each([&](const std::string&, PartitionIndex, const std::shared_ptr<Log>& log) {
    if (log->idle() != nullptr || &log->dir() != &dir) return;
    const LogState& state = log->state();
    if (state.manifest.has_changed() || std::ranges::any_of(state.segments, has_unwritten_rebuilt_index)) due.push_back(log);
  });
  std::size_t next = 0;
  runtime::together(world, "log-manifests", std::min(1 + (due.size() / logs_per_fiber), fibers_max), [&] {
    while (next < due.size() && !stopping_) {
      LogState& log = due[next++]->state();
      store_rebuilt_indexes(log);
      (void)log.commit(edit::Progress{});
    }
  });
}

// Each checkpoint takes three syncs, so one round writes only those that save a recovery the most.
void ManagerState::write_recovery_checkpoints(const LogDir& dir) const {
  constexpr std::size_t logs_max = 200;
  std::vector<std::pair<std::uint64_t, std::shared_ptr<Log>>> due;
  logs.for_each([&](const std::string&, PartitionIndex, const std::shared_ptr<Log>& log) {
    if (log->idle() != nullptr || &log->dir() != &dir) return;
    if (is_checkpoint_due(log->state())) due.emplace_back(bytes_without_checkpoint(log->state()), log);
  });
  std::ranges::sort(due, std::greater{}, [](const auto& one) { return std::tie(one.first, one.second->partition()); });
  due.resize(std::min(due.size(), logs_max));
  for (const auto& [bytes, log] : due) {
    if (!stopping_ && !dir.short_of_space && &log->dir() == &dir) write_recovery_checkpoint(log->state());
  }
}

}  // namespace squall::log
