// Leaves idle logs unopened at a start, and opens them later (docs/internals/log.md).
#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/damage/damage_remedy.h"
#include "core/log/manager/load_manifests.h"
#include "core/log/manager/manager_state.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/opening.h"
#include "core/runtime/together.h"

namespace squall::log {
namespace {

constexpr std::size_t opening_fibers_max = 32;

// Records above the recovery point were written shortly before a crash. Otherwise only their number is known.
std::pair<std::int64_t, std::int64_t> activity_of(const UnopenedLog& log) {
  const Offset end = std::max(log.listed.flushed, log.high_watermark.value_or(Offset{0}));
  return {end - log.listed.flushed, end - log.listed.start};
}

// Whether another program has used the directory is decided by the files of all its logs.
bool was_last_used_by_squall(const LogDir& dir, const StoredManifests& manifests) {
  return manifests.directory && !manifests.has_foreign_checkpoint &&
         (!dir.was_clean || is_own_clean_shutdown(dir.shutdown_marker));
}

Checkpoints checkpoints_of(const TopicPartition& partition, const UnopenedLog& log) {
  const auto only = [&](std::optional<Offset> offset) {
    return offset ? OffsetCheckpoint{{partition, *offset}} : OffsetCheckpoint{};
  };
  return {.recovery_points = only(log.recovery_point),
          .log_starts = only(log.log_start),
          .high_watermarks = only(log.high_watermark)};
}

}  // namespace

void ManagerState::defer_logs(LogDir& dir, const StoredManifests& manifests, const Checkpoints& checkpoints,
                              std::vector<TopicPartition>& found) const {
  if (manifests.directory) dir.producer_ids.at_start = manifests.directory->highest_producer_id;
  dir.producer_ids.is_stored = dir.producer_ids.at_start || found.size() > options.start_logs_max;
  if (found.size() <= options.start_logs_max || dir.started_full || !other_topic_logs_.empty() ||
      !was_last_used_by_squall(dir, manifests))
    return;
  std::vector<TopicPartition> needed;
  for (TopicPartition& partition : found) {
    const DirectoryManifest::Entry* const listed = manifests.entry_of(partition);
    const std::optional<Offset> recovery_point = entry_of(checkpoints.recovery_points, partition);
    if (listed == nullptr || listed->topic_id.is_zero() || !recovery_point || partition.topic.starts_with("__")) {
      needed.push_back(std::move(partition));
      continue;
    }
    const UnopenedLog log{.listed = *listed,
                          .recovery_point = recovery_point,
                          .log_start = entry_of(checkpoints.log_starts, partition),
                          .high_watermark = entry_of(checkpoints.high_watermarks, partition)};
    dir.unopened.emplace(std::move(partition), log);
  }
  for (const TopicPartition& partition : unopened_logs(options.start_logs_max, &dir)) {
    dir.unopened.erase(partition);
    needed.push_back(partition);
  }
  found = std::move(needed);
  dir.producer_ids.left_logs_unopened = !dir.unopened.empty();
}

// These are resolved by comparing logs, within a directory or across directories.
bool ManagerState::needs_all_logs() const {
  const auto is_sound = [](const auto& dir) { return dir->online() && dir->damage().empty(); };
  const auto needs_search = [&](const AbsentLog& log) {
    return !log.is_retired || was_clean || unopened_in(log.partition) != nullptr;
  };
  return !futures_.empty() || std::ranges::any_of(absent_logs_, needs_search) || !std::ranges::all_of(dirs, is_sound);
}

std::shared_ptr<LogDir> ManagerState::unopened_in(const TopicPartition& partition) const {
  const auto dir = std::ranges::find_if(dirs, [&](const auto& one) { return one->unopened.contains(partition); });
  return dir == dirs.end() ? nullptr : *dir;
}

std::size_t ManagerState::unopened_count() const {
  std::size_t count = 0;
  for (const auto& dir : dirs) count += dir->unopened.size();
  return count;
}

std::vector<TopicPartition> ManagerState::unopened_logs(std::size_t count_max, const LogDir* only_in) const {
  struct Ranked {
    std::pair<std::int64_t, std::int64_t> activity;
    std::size_t position;
    const TopicPartition* partition;
  };
  std::vector<Ranked> ranked;
  for (const auto& dir : dirs) {
    if (only_in != nullptr && dir.get() != only_in) continue;
    for (const auto& [partition, log] : dir->unopened) ranked.push_back({activity_of(log), ranked.size(), &partition});
  }
  std::ranges::sort(ranked, [](const Ranked& left, const Ranked& right) {
    return std::tie(right.activity, left.position) < std::tie(left.activity, right.position);
  });
  ranked.resize(std::min(ranked.size(), count_max));
  std::vector<TopicPartition> partitions;
  partitions.reserve(ranked.size());
  for (const Ranked& one : ranked) partitions.push_back(*one.partition);
  return partitions;
}

void ManagerState::report_late_damage(LogDir& dir, const TopicPartition& partition) {
  reached<"log: a log that is opened after the start is damaged">();
  was_clean = false;
  previous_broker_epoch = -1;
  dir.report_damage(partition, listed_damage_remedy);
  (void)dir.store_damage(Shortage::returns_error);
}

std::shared_ptr<Log> ManagerState::load_unopened(const TopicPartition& partition, LoadTime time) {
  const CreationTurn turn{shared_from_this(), partition};
  const std::shared_ptr<LogDir> dir = unopened_in(partition);
  if (dir == nullptr) return nullptr;
  UnopenedLog& unopened = dir->unopened.at(partition);
  unopened.is_touched = true;
  const Checkpoints checkpoints = checkpoints_of(partition, unopened);
  auto state = std::make_unique<LogState>(world, dir, partition, dir->path() + "/" + directory_name(partition),
                                          config_for(partition.topic));
  state->topic_id = unopened.listed.topic_id;
  if (dir->online()) {
    charge_opening(world, opening_cores_);
    auto manifests =
        load_manifests(*dir, {.directory = DirectoryManifest{.logs = {{partition, unopened.listed}}}}, {&partition, 1}, ids_);
    if (manifests && manifests->misplaced.contains(partition)) {
      const Damage lost = damage_of_absent_log(*dir, partition, unopened.listed.flushed, checkpoints, &unopened.listed);
      dir->unopened.erase(partition);
      dir->departed(partition);
      dir->note_stale_recovery_point();
      dir->add_damage(partition, lost);
      if (time == LoadTime::after_open) report_late_damage(*dir, partition);
      return nullptr;
    }
    if (manifests) load_stored_log(*state, checkpoints, *manifests);
  }
  // The damage is stored while the checkpoints still have the old offsets.
  if (time == LoadTime::after_open && dir->online() && dir->damage_of(partition)) {
    report_late_damage(*dir, partition);
    if (!state->quarantined) {
      dir->compare_offsets(*state, std::max(unopened.recovery_point, {unopened.listed.flushed}), unopened.log_start,
                           unopened.high_watermark);
    }
  }
  if (!dir->online()) reached<"log: a directory fails before all its logs are open">();
  // Invariant: nothing waits between these steps, so each checkpoint lists the log exactly once.
  dir->unopened.erase(partition);
  dir->add(*state);
  auto log = std::make_shared<Log>(std::move(state));
  SQUALL_ASSERT(find(partition) == nullptr, "no log is created beside an unopened one");
  log->set_config(config_for(partition.topic));  // it may have changed during the load
  logs.set(partition.topic, partition.partition, log);
  if (time == LoadTime::after_open) load_suspect_indexes(log->state());
  return log;
}

std::vector<std::shared_ptr<Log>> ManagerState::load_unopened(std::span<const TopicPartition> partitions, LoadTime time) {
  std::vector<std::shared_ptr<Log>> loaded;
  std::size_t next = 0;
  runtime::together(world, "log-recovery", std::min(partitions.size(), opening_fibers_max), [&] {
    while (next < partitions.size()) {
      if (auto log = load_unopened(partitions[next++], time)) loaded.push_back(std::move(log));
    }
  });
  return loaded;
}

void ManagerState::open_logs(std::span<const TopicPartition> partitions) {
  constexpr std::size_t batch_size = 64;
  std::vector<TopicPartition> wanted;
  for (const TopicPartition& partition : partitions) {
    // A log that another fiber is loading is complete only at the end of that fiber's turn.
    if (unopened_in(partition) != nullptr || (creating_.contains(partition) && find(partition) != nullptr))
      wanted.push_back(partition);
  }
  const bool was_stopping = stopping_;
  for (std::size_t first = 0; first < wanted.size() && stopping_ == was_stopping; first += batch_size) {
    open_batch(std::span{wanted}.subspan(first, std::min(batch_size, wanted.size() - first)));
  }
}

void ManagerState::open_batch(std::span<const TopicPartition> partitions) {
  const std::shared_ptr<ManagerState> self = shared_from_this();  // the gate outlives a fiber of a node that has died
  const auto inside = gate_.enter();
  if (!inside) return;
  const std::vector<std::shared_ptr<Log>> loaded = load_unopened(partitions, LoadTime::after_open);
  if (!loaded.empty()) reached<"log: a log is opened after the start">();
  // One write of a checkpoint covers all these logs. After a failed one, each commit tries again.
  for (const auto& log : loaded) (void)log->state().dir->forget_departed(log->partition(), Shortage::returns_error);
  std::size_t next = 0;
  runtime::together(world, "log-manifests", std::min(loaded.size(), opening_fibers_max), [&] {
    while (next < loaded.size()) {
      LogState& log = loaded[next++]->state();
      if (!log.has_unchecked_gaps()) finish_opening(log);
    }
  });
}

// The clean-shutdown marker covers every log of its directory.
void ManagerState::open_unrecovered_logs() {
  std::vector<TopicPartition> partitions;
  for (const auto& dir : dirs) {
    for (const auto& [partition, log] : dir->unopened) {
      if (!dir->was_clean || log.is_touched) partitions.push_back(partition);
    }
  }
  if (!partitions.empty()) reached<"log: a shutdown recovers the logs that are not open yet">();
  open_logs(partitions);
  if (unopened_count() > 0) reached<"log: a shutdown leaves logs unopened">();
}

}  // namespace squall::log
