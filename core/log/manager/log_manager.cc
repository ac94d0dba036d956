#include "core/log/log_manager.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/base/saturated_duration.h"
#include "core/log/damage/damage_remedy.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/directory/for_each_log.h"
#include "core/log/files.h"
#include "core/log/manager/manager_state.h"
#include "core/log/manager/replaced_logs.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/paced_producers.h"
#include "core/log/recovery/recovery_checkpoint.h"
#include "core/runtime/events.h"
#include "core/runtime/together.h"

namespace squall::log {

namespace {

// A log without a topic's id is that of whoever asks for it.
std::expected<void, LogError> adopt(LogState& log, Uuid topic_id) {
  const std::lock_guard turn{log.writing};
  if (!log.lacks_files) {
    if (auto written = log.write_topic_id(topic_id); !written) return written;
    if (auto synced = log.world.sync_dir(log.path); !synced) return log.failed(synced.error(), partition_metadata_name);
  }
  log.topic_id = topic_id;
  return {};
}

// A shutdown needs space for the indexes, snapshots and manifests of all logs.
bool has_ample_space(LogState& log) {
  const auto space = log.world.space(log.dir->path());
  return space && space->usable_bytes >= space->total_bytes / 20;
}

}  // namespace

ManagerState::ManagerState(runtime::World& its_world, LogManagerOptions its_options)
    : world{its_world},
      options{std::move(its_options)},
      cluster_id{options.cluster_id},
      ids_{its_world.fork_random("log-manager")},
      created_{its_world},
      stopped_{its_world},
      gate_{its_world} {
  SQUALL_ASSERT(options.config_of != nullptr, "topics have a configuration");
  for (const std::string& path : options.log_dirs) {
    dirs.push_back(std::make_shared<LogDir>(world, path, options.on_dir_failed));
    dirs.back()->on_cleanable = [this] { cleaner.activate(); };
    dirs.back()->producer_ids.logs_max = options.start_logs_max;
    dirs.back()->checkpoint_bytes_min = options.checkpoint_bytes_min;
  }
}

// Its logs need not leave their directories one by one.
ManagerState::~ManagerState() {
  for (const auto& dir : dirs) dir->forget_logs();
  for (const auto& dir : dirs) dir->on_cleanable = nullptr;
}

std::vector<std::shared_ptr<Log>> ManagerState::all() const {
  std::vector<std::shared_ptr<Log>> list;
  list.reserve(logs.size());
  logs.for_each([&](const std::string&, PartitionIndex, const std::shared_ptr<Log>& log) { list.push_back(log); });
  return list;
}

template <class Work>
void ManagerState::every(std::string_view name, std::int64_t interval_ms, Work work) {
  auto inside = gate_.enter();
  if (!inside || interval_ms <= 0) return;
  world.spawn(name, [self = shared_from_this(), in = std::move(*inside), interval_ms, work] {
    while (!self->stopping_) {
      if (interval_ms == INT64_MAX) reached<"regression: a log task has the largest interval">();
      const Instant due = self->world.now() + saturated_duration<std::chrono::milliseconds>(interval_ms);
      if (self->stopped_.wait_until(due, [&] { return self->stopping_; })) return;
      work(*self);
    }
  });
}

void ManagerState::start() {
  for (const auto& dir : dirs) {
    dir->on_damage = options.on_tick;
    if (!dir->online()) continue;
    auto inside = gate_.enter();
    if (!inside) return;
    world.spawn("log-deletions", [self = shared_from_this(), in = std::move(*inside), dir] { dir->run_deletions(); });
  }
  if (options.reserve_bytes > 0) {
    start_reclaiming();
    restore_reserves();
    every("log-reserves", 1'000, [](ManagerState& self) { self.restore_reserves(); });
    // Rejected writers must not wait for the retention check and file.delete.delay.ms.
    for (const auto& dir : dirs) {
      every("log-space", 1'000, [dir](ManagerState& self) {
        if (!dir->space_guard.take_rejection()) return;
        self.run_retention(dir.get());
        dir->expedite_deletions();
      });
    }
  }
  // `on_tick` shares the checkpoint's fiber, unless that runs too rarely.
  constexpr std::int64_t tick_interval_ms_max = 5'000;
  const std::int64_t checkpoint_ms = options.high_watermark_checkpoint_interval_ms;
  const bool shares_fiber = dirs.size() == 1 && checkpoint_ms > 0 && checkpoint_ms <= tick_interval_ms_max;
  // Each directory has its own fibers, so that a hung disk does not stop the others.
  for (const auto& dir : dirs) {
    every("log-retention", options.retention_check_interval_ms, [dir](ManagerState& self) { self.run_retention(dir.get()); });
    every("log-recovery-points", options.recovery_point_checkpoint_interval_ms, [dir](ManagerState& self) {
      self.write_recovery_checkpoints(*dir);
      (void)dir->checkpoint_recovery_points(Shortage::keeps_old);
    });
    every("log-starts", options.log_start_checkpoint_interval_ms,
          [dir](ManagerState&) { (void)dir->checkpoint_log_starts(Shortage::keeps_old); });
    every("high-watermarks", checkpoint_ms, [dir, shares_fiber](ManagerState& self) {
      (void)dir->checkpoint_high_watermarks(Shortage::keeps_old);
      (void)dir->list_new_logs();
      if (shares_fiber && !self.stopping_ && self.options.on_tick) self.options.on_tick();
      self.commit_progress(*dir);
      dir->list_new_generations();
    });
  }
  if (!shares_fiber && options.on_tick) {
    const std::int64_t tick_ms = checkpoint_ms > 0 ? std::min(checkpoint_ms, tick_interval_ms_max) : tick_interval_ms_max;
    every("log-repairs", tick_ms, [](ManagerState& self) { self.options.on_tick(); });
  }
  every("producer-expiry", options.producer_id_expiration_check_interval_ms,
        [](ManagerState& self) { self.expire_producers(); });
  cleaner.start();
}

void ManagerState::stop() {
  stopping_ = true;
  stopped_.notify_all();
  cleaner.stop();
  for (const auto& dir : dirs) {
    dir->on_damage = nullptr;
    dir->stop();
  }
}

void ManagerState::run_retention(const LogDir* only_in) {
  if (!stopping_) open_logs(unopened_logs(SIZE_MAX, only_in));
  for (const auto& log : all()) {
    if (stopping_) return;
    if (only_in != nullptr && &log->dir() != only_in) continue;
    const Offset before = log->log_start_offset();
    (void)log->delete_old_segments();
    if (log->log_start_offset() != before && options.on_log_start_moved) options.on_log_start_moved(log->partition());
  }
}

void ManagerState::checkpoint() {
  for (const auto& dir : dirs) {
    commit_progress(*dir);
    write_recovery_checkpoints(*dir);
    if (!dir->checkpoint_recovery_points() || !dir->checkpoint_log_starts()) continue;
    (void)dir->checkpoint_high_watermarks();
  }
}

void ManagerState::expire_producers() {
  const std::int64_t now_ms = to_ms(world.wall_now());
  runtime::Pacer pacer{world};
  for (const auto& log : all()) {
    if (log->idle() == nullptr &&
        remove_expired_producers(pacer, log->state().producers, now_ms, options.producer_id_expiration_ms))
      reached<"log: the state of a producer has expired">();
  }
}

// Each waits for the disk a few times: a fiber waits at less cost than the thread that Kafka would have for it.
std::vector<std::shared_ptr<LogDir>> ManagerState::close_logs() {
  constexpr std::size_t fibers_for_a_thread = 16;
  std::vector<std::shared_ptr<LogDir>> unclean;
  std::vector<std::shared_ptr<Log>> open = all();
  for (const auto& [partition, others] : other_topic_logs_) open.insert(open.end(), others.begin(), others.end());
  std::size_t next = 0;
  const auto work = [&] {
    while (next < open.size()) {
      const std::shared_ptr<Log>& held = open[next++];
      if (IdleLog* const idle = held->idle()) {
        idle->is_closed = true;
        continue;
      }
      LogState& log = held->state();
      if (is_checkpoint_due(log) && has_ample_space(log)) write_recovery_checkpoint(log);
      log.background.close_and_wait();
      // The topic's cleanup policy never became known. Only a start without the marker finds the gap again.
      const bool has_unchecked_gap = log.tail_gap != nullptr;
      if (!close_cleanly(log) || has_unchecked_gap) unclean.push_back(log.dir);
    }
  };
  const std::size_t fibers = fibers_for_a_thread * static_cast<std::size_t>(options.recovery_fibers_per_dir) * dirs.size();
  runtime::together(world, "log-closer", std::min(std::max(fibers, reading_fibers(open.size())), open.size()), work);
  return unclean;
}

void ManagerState::shutdown(std::int64_t broker_epoch) {
  if (stopping_) return;
  stop();
  open_unrecovered_logs();
  cleaner.join();
  gate_.close_and_wait();
  for (const auto& dir : dirs) dir->gate().close_and_wait();
  const std::vector<std::shared_ptr<LogDir>> unclean = close_logs();
  for (const auto& dir : dirs) {
    if (!dir->online()) continue;
    dir->shutdown_epoch = broker_epoch;
    const bool written = dir->checkpoint_recovery_points() && dir->checkpoint_log_starts() && dir->checkpoint_high_watermarks();
    if (!written || std::ranges::find(unclean, dir) != unclean.end()) continue;
    const std::string path = dir->path() + "/" + std::string{clean_shutdown_name};
    if (auto marked = write_file_atomically(world, path, as_bytes(clean_shutdown_text(broker_epoch))); !marked) {
      (void)dir->fail(marked.error(), clean_shutdown_name);
    }
  }
  for (const auto& dir : dirs) dir->release_lock();
}

// Logs of one topic have the same.
LogConfigRef ManagerState::config_for(const std::string& topic) const {
  if (const auto& known = logs.any_of(topic)) return known->shared_config();
  return std::make_shared<const LogConfig>(options.config_of(topic));
}

std::expected<std::shared_ptr<Log>, LogError> ManagerState::make_log(const std::shared_ptr<LogDir>& dir,
                                                                     const TopicPartition& partition, Uuid topic_id,
                                                                     LogFiles files) {
  auto log = std::make_shared<Log>(partition, IdleLog{shared_idle_topic({dir, topic_id, config_for(partition.topic)})});
  if (files == LogFiles::at_once || dirs.size() > 1) {
    if (auto made = log->state().make_files(); !made) return std::unexpected(made.error());
  }
  return log;
}

std::expected<std::shared_ptr<Log>, LogError> ManagerState::create_log(const TopicPartition& partition, Uuid topic_id,
                                                                       PartitionAge age, std::string_view only_in,
                                                                       LogFiles files) {
  if (is_partition_log(partition)) online_dirs_.store();
  open_logs({&partition, 1});
  choose_log(partition, topic_id);
  if (std::shared_ptr<Log> log = find(partition); log != nullptr && log->topic_id() == topic_id) return log;
  const CreationTurn turn{shared_from_this(), partition};
  if (std::shared_ptr<Log> log = find(partition)) {
    if (log->topic_id() == topic_id) return log;
    if (log->topic_id().is_zero()) {
      if (auto adopted = adopt(log->state(), topic_id); !adopted) return std::unexpected(adopted.error());
      return log;
    }
    reached<"log: a log of an earlier topic of that name is in the way">();
    if (auto out = take_out(partition, "stray"); !out) return std::unexpected(out.error());
  }
  std::shared_ptr<LogDir> place;
  for (const auto& dir : dirs) {
    if (age == PartitionAge::known && !dir->online()) return std::unexpected(LogError::storage_error);
    if (!only_in.empty() && dir->path() != only_in) continue;
    const auto rank = [&](const LogDir& one) {
      return std::pair{cordoned_dirs.contains(one.path()), one.size() + one.in_the_making};
    };
    if (dir->online() && (place == nullptr || rank(*dir) < rank(*place))) place = dir;
  }
  if (const auto preferred = preferred_dirs.extract(partition); preferred && !cordoned_dirs.contains(preferred.mapped())) {
    for (const auto& dir : dirs) {
      if (only_in.empty() && dir->online() && dir->path() == preferred.mapped()) place = dir;
    }
  }
  for (const auto& dir : dirs) {  // a log's damage is listed in its own directory
    if (only_in.empty() && dir->online() && dir->damage_of(partition)) place = dir;
  }
  if (place == nullptr || stopping_) return std::unexpected(LogError::storage_error);
  ++place->in_the_making;
  struct Making {  // here, until it is among the logs
    std::shared_ptr<LogDir> dir;
    ~Making() { --dir->in_the_making; }
  };
  const Making making{place};
  if (!std::ranges::all_of(dirs, [](const auto& dir) { return dir->online(); })) {
    if (auto marked = mark_new_log(world, *place, partition, topic_id); !marked) return std::unexpected(marked.error());
  }
  auto made = make_log(place, partition, topic_id, files);
  if (made) logs.set(partition.topic, partition.partition, *made);
  return made;
}

void ManagerState::choose_log(const TopicPartition& partition, Uuid topic_id) {
  auto others = other_topic_logs_.extract(partition);
  if (!others) return;
  for (std::shared_ptr<Log>& other : others.mapped()) {
    if (other->topic_id() != topic_id) continue;
    other->set_config(find(partition)->shared_config());
    logs.set(partition.topic, partition.partition, std::exchange(other, find(partition)));
  }
  // An error fails only the directory of that log, and the next start chooses again.
  for (const std::shared_ptr<Log>& other : others.mapped()) (void)retire(other->state(), "stray", false);
}

std::expected<std::string, LogError> ManagerState::take_out(const TopicPartition& partition, std::string_view kind,
                                                            bool keeps_damage) {
  const std::shared_ptr<Log> log = find(partition);
  if (log == nullptr) return std::unexpected(LogError::not_found);
  choose_log(partition, log->topic_id());
  auto path = retire(log->state(), kind, keeps_damage);
  if (path) logs.erase(partition.topic, partition.partition);
  return path;
}

std::expected<std::string, LogError> ManagerState::retire(LogState& state, std::string_view kind, bool keeps_damage) {
  const TopicPartition& partition = state.partition;
  if (!state.dir->online()) return std::unexpected(LogError::storage_error);
  const std::lock_guard turn{state.writing};
  state.closed = state.removed = true;
  state.background.close_and_wait();
  while (state.flushing) state.flushed.wait();
  if (!keeps_damage) state.dir->set_damage(partition, std::nullopt);
  if (state.lacks_files) return std::string{};
  std::string path = state.dir->path() + "/" + retired_directory_name(partition, Uuid::random(ids_), kind);
  auto renamed = world.rename(state.path, path);
  // An operator may have removed the log already. The directory of a retired log explains its checkpoint entries after a crash.
  if (!renamed && renamed.error() == runtime::IoError::not_found) renamed = world.create_dir(path);
  if (renamed) renamed = world.sync_dir(state.dir->path());
  if (!renamed) return std::unexpected(state.dir->fail(renamed.error(), "remove log"));
  state.dir->remove(state);
  return path;
}

// ---- LogManager ----

LogManager::LogManager(runtime::World& world, LogManagerOptions options)
    : state_{std::make_shared<ManagerState>(world, std::move(options))} {}

LogManager::~LogManager() {
  if (state_->unopened_count() > 0 && state_->dirs.front()->lock != nullptr)
    reached<"log: a node dies before all its logs are open">();
  state_->stop();
}

std::expected<void, OpenError> LogManager::open() { return state_->open(); }
void LogManager::start() { state_->start(); }
void LogManager::shutdown(std::int64_t broker_epoch) { state_->shutdown(broker_epoch); }

std::shared_ptr<Log> LogManager::find(const TopicPartition& partition) const { return state_->find(partition); }
std::vector<std::shared_ptr<Log>> LogManager::logs() const { return state_->all(); }

std::expected<std::shared_ptr<Log>, LogError> LogManager::create_log(const TopicPartition& partition, Uuid topic_id,
                                                                     PartitionAge age, std::string_view only_in,
                                                                     LogFiles files) {
  auto log = state_->create_log(partition, topic_id, age, only_in, files);
  if (log) state_->check_gaps(**log);
  return log;
}

std::expected<void, LogError> LogManager::remove_log(const TopicPartition& partition) {
  open_logs({&partition, 1});
  const std::shared_ptr<Log> log = find(partition);
  if (log == nullptr) return std::unexpected(LogError::not_found);
  auto path = state_->take_out(partition, "delete");
  if (!path) return std::unexpected(path.error());
  state_->world.emit(runtime::EventName::log_removed, {{"partition", directory_name(partition)}});
  if (!path->empty()) log->state().dir->delete_later({std::move(*path)}, log->config().file_delete_delay_ms);
  // The log's destructor would free them all in one step.
  if (ProducerStateManager& producers = log->state().producers; producers.producers().size() > runtime::items_per_slice) {
    runtime::Pacer pacer{state_->world};
    (void)remove_expired_producers(pacer, producers, to_ms(state_->world.wall_now()), 0);
  }
  return {};
}

std::expected<void, LogError> LogManager::set_aside(const TopicPartition& partition) {
  open_logs({&partition, 1});
  auto path = state_->take_out(partition, "stray");
  if (!path) return std::unexpected(path.error());
  return {};
}

std::size_t LogManager::unopened_count() const { return state_->unopened_count(); }
std::vector<TopicPartition> LogManager::unopened_logs() const { return state_->unopened_logs(); }
void LogManager::open_logs(std::span<const TopicPartition> partitions) { state_->open_logs(partitions); }

bool LogManager::is_unopened(const TopicPartition& partition, Uuid topic_id) const {
  const std::shared_ptr<LogDir> dir = state_->unopened_in(partition);
  return dir != nullptr && dir->unopened.at(partition).listed.topic_id == topic_id;
}

bool LogManager::has_skipped_logs() const { return !state_->skipped.empty(); }

std::optional<Offset> LogManager::lost_below(const TopicPartition& partition) const {
  const std::shared_ptr<Log> log = find(partition);
  for (const auto& dir : state_->dirs) {
    const auto damage = dir->damage_of(partition);
    if (damage && (log == nullptr || log->log_end_offset() < damage->to)) return damage->to;
  }
  return std::nullopt;
}

std::set<TopicPartition> LogManager::damaged_logs() const {
  std::set<TopicPartition> names;
  for (const auto& dir : state_->dirs) {
    if (!dir->online()) continue;
    for (const auto& [partition, damage] : dir->damage()) names.insert(partition);
  }
  return names;
}

std::expected<void, LogError> LogManager::set_aside_for_repair(const TopicPartition& partition, bool deletes) {
  const std::shared_ptr<Log> log = find(partition);
  if (log == nullptr) return std::unexpected(LogError::not_found);
  const Offset end = log->log_end_offset();
  Damage missing{.kind = DamageKind::directory_missing,
                 .from = log->local_log_start_offset(),
                 .to = end,
                 .last_epoch = log->epoch_at(end - 1)};
  missing = merge_damage(missing, damage_of(*log).value_or(missing));
  // Stored first: after a crash, nothing else says how much the next log must have.
  log->state().dir->set_damage(partition, missing);
  (void)log->state().dir->store_damage(Shortage::keeps_old);
  missing.kind = DamageKind::directory_missing;
  auto stray = state_->take_out(partition, deletes ? "delete" : "stray", true);
  if (!stray) return std::unexpected(stray.error());
  log->state().dir->set_damage(partition, missing);
  if (deletes && !stray->empty()) {
    // A reader that still has a file open must not hold its space.
    for (const auto& segment : log->state().segments) (void)segment->file()->truncate(0);
    log->state().dir->delete_later({std::exchange(*stray, {})}, 0);
  }
  state_->world.emit(
      runtime::EventName::log_removed,
      {{"partition", directory_name(partition)}, {"stray", *stray}, {"remedy", stray->empty() ? "none" : stray_log_remedy}});
  return log->state().dir->store_damage(Shortage::keeps_old);
}

void LogManager::retain_damage(const std::function<bool(const TopicPartition&)>& is_needed) {
  for (const auto& dir : state_->dirs) {
    for (const auto& [partition, damage] : DamageList{dir->damage()}) {
      if (!is_needed(partition)) dir->set_damage(partition, std::nullopt);
    }
    (void)dir->store_damage(Shortage::keeps_old);
  }
}

void LogManager::store_damage() {
  for (const auto& dir : state_->dirs) (void)dir->store_damage(Shortage::keeps_old);
}

void LogManager::cordon(const std::vector<std::string>& dirs) { state_->cordoned_dirs = {dirs.begin(), dirs.end()}; }

void LogManager::prefer_directory(const TopicPartition& partition, std::string dir) {
  state_->preferred_dirs[partition] = std::move(dir);
}

void LogManager::config_changed(std::string_view topic) {
  const auto config = std::make_shared<const LogConfig>(state_->options.config_of(topic));
  state_->logs.for_each_of(std::string{topic}, [&](const std::string&, PartitionIndex, const std::shared_ptr<Log>& log) {
    log->set_config(config);
  });
}

std::vector<LogDirInfo> LogManager::dirs() const {
  std::vector<LogDirInfo> all;
  for (const auto& dir : state_->dirs) {
    LogDirInfo info{.path = dir->path(),
                    .directory_id = dir->directory_id,
                    .online = dir->online(),
                    .failure = dir->failure(),
                    .logs = {},
                    .are_inodes_scarce = dir->inode_reserve.are_inodes_scarce()};
    state_->logs.for_each([&](const std::string&, PartitionIndex, const std::shared_ptr<Log>& log) {
      if (&log->dir() == dir.get()) info.logs.push_back(log);
    });
    info.cordoned = state_->cordoned_dirs.contains(info.path);
    all.push_back(std::move(info));
  }
  return all;
}

bool LogManager::is_online(Uuid directory) const {
  return std::ranges::any_of(state_->dirs, [&](const auto& dir) { return dir->online() && dir->directory_id == directory; });
}

bool LogManager::all_usable() const {
  return std::ranges::all_of(state_->dirs, [](const auto& dir) { return dir->online() && dir->quarantined_logs == 0; });
}

std::string LogManager::cluster_id() const { return state_->cluster_id; }
bool LogManager::was_clean_shutdown() const { return state_->was_clean; }
std::int64_t LogManager::previous_broker_epoch() const { return state_->previous_broker_epoch; }
void LogManager::set_producer_id_expiration(std::int64_t ms) { state_->options.producer_id_expiration_ms = ms; }
void LogManager::configure_cleaner(const CleanerSettings& settings) { state_->cleaner.configure(settings); }
bool LogManager::run_cleaner() { return state_->cleaner.clean_due_logs(); }
void LogManager::run_retention() { state_->run_retention(); }
void LogManager::checkpoint() { state_->checkpoint(); }

}  // namespace squall::log
