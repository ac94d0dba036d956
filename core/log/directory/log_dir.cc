#include "core/log/directory/log_dir.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/base/reached.h"
#include "core/base/saturated_duration.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/files.h"
#include "core/log/manifest/manifest.h"
#include "core/log/partition/log_state.h"
#include "core/runtime/events.h"

namespace squall::log {

using runtime::EventName;
using runtime::IoError;

LogDir::LogDir(runtime::World& world, std::string path, std::function<void(const std::string&)> on_failed)
    : world_{world},
      path_{std::move(path)},
      on_failed_{std::move(on_failed)},
      names_turn_{world},
      checkpointing_{world},
      recovery_points_{recovery_point_checkpoint_name, [](const LogState& log) { return log.durable_point(); },
                       &UnopenedLog::recovery_point},
      log_starts_{log_start_checkpoint_name, [](const LogState& log) { return log.log_start; }, &UnopenedLog::log_start},
      high_watermarks_{high_watermark_checkpoint_name, [](const LogState& log) { return log.high_watermark; },
                       &UnopenedLog::high_watermark},
      gate_{world},
      deletions_changed_{world},
      stopped_{world} {}

LogError LogDir::fail(IoError error, std::string_view what) {
  if (!online_) return LogError::storage_error;
  online_ = false;
  failed_full = error == IoError::no_space;
  failure_ = fmt::format("{}: {}{}", what, to_string(error),
                         failed_full && inode_reserve.are_inodes_scarce() ? "; few inodes are free, see `df -i`" : "");
  world_.emit(EventName::log_dir_failed, {{"dir", path_}, {"error", to_string(error)}, {"in", what}});
  logs_.for_each([](const std::string&, PartitionIndex, LogState* log) { log->on_failure(); });
  deletions_changed_.notify_all();
  if (on_failed_) on_failed_(path_);
  return LogError::storage_error;
}

void LogDir::add(LogState& log) {
  logs_.set(log.partition.topic, log.partition.partition, &log);
  if (size() > producer_ids.logs_max) producer_ids.is_stored = true;
}

void LogDir::remove(const LogState& log) {
  const TopicPartition& partition = log.partition;
  if (logs_.get(partition.topic, partition.partition) != &log) return;
  logs_.erase(partition.topic, partition.partition);
  departed(partition);
  unlisted_.erase(partition);
  note_stale_recovery_point();
}

runtime::Result<void> LogDir::sync_names() {
  struct Turn {  // given up by a cancelled fiber, too
    explicit Turn(LogDir& its_dir) : dir{its_dir} { dir.names_syncing_ = true; }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
    ~Turn() {
      dir.names_syncing_ = false;
      dir.names_turn_.notify_all();
    }
    LogDir& dir;
  };
  const std::uint64_t wanted = ++names_asked_;
  while (names_synced_ < wanted) {
    if (names_syncing_) {
      names_turn_.wait();
      continue;
    }
    const Turn turn{*this};
    const std::uint64_t asked = names_asked_;
    if (auto synced = world_.sync_dir(path_); !synced) return synced;
    names_synced_ = asked;
  }
  return {};
}

void LogDir::departed(const TopicPartition& partition) {
  for (Checkpoint* one : {&recovery_points_, &log_starts_, &high_watermarks_}) one->departed.insert(partition);
  if (cleaned_ends_.erase(partition) > 0) departed_cleaned_.insert(partition);
}

std::expected<void, LogError> LogDir::forget_departed(const TopicPartition& partition, Shortage shortage) {
  for (Checkpoint* one : {&recovery_points_, &log_starts_, &high_watermarks_}) {
    if (!one->departed.contains(partition)) continue;
    if (auto written = write(*one, shortage); !written) return written;
  }
  if (departed_cleaned_.contains(partition)) return write_cleaned_ends(shortage);
  return {};
}

void LogDir::compare_offsets(const LogState& log, std::optional<Offset> recovery_point, std::optional<Offset> log_start,
                             std::optional<Offset> high_watermark) {
  for (const auto& [checkpoint, stored] :
       {std::pair{&recovery_points_, recovery_point}, {&log_starts_, log_start}, {&high_watermarks_, high_watermark}}) {
    if (stored > checkpoint->value(log)) checkpoint->departed.insert(log.partition);
  }
  if (recovery_point < log.durable_point()) note_stale_recovery_point();
}

std::expected<void, LogError> LogDir::store_recovered_offsets() {
  const auto is_here = [this](const TopicPartition& name) { return logs_.get(name.topic, name.partition) != nullptr; };
  for (Checkpoint* one : {&recovery_points_, &log_starts_, &high_watermarks_}) {
    const bool lags = (one == &recovery_points_ && (stale_recovery_points_ > 0 || !unlisted_.empty())) ||
                      (one != &log_starts_ && has_foreign_checkpoint);
    if (!lags && std::ranges::none_of(one->departed, is_here)) continue;
    if (auto written = write(*one, Shortage::returns_error); !written) return written;
  }
  return {};
}

std::optional<Offset> LogDir::cleaned_end(const TopicPartition& partition) const {
  const auto found = cleaned_ends_.find(partition);
  return found == cleaned_ends_.end() ? std::nullopt : std::optional{found->second};
}

std::expected<void, LogError> LogDir::raise_cleaned_end(const TopicPartition& partition, Offset end) {
  cleaned_ends_[partition] = end;
  return write_cleaned_ends(Shortage::keeps_old);
}

std::expected<void, LogError> LogDir::lower_cleaned_end(const TopicPartition& partition, Offset end) {
  if (cleaned_end(partition) <= end) return {};
  reached<"cleaner: a log is truncated below its cleaned section">();
  cleaned_ends_[partition] = end;
  return write_cleaned_ends(Shortage::fails);
}

std::expected<void, LogError> LogDir::write_cleaned_ends(Shortage shortage) {
  const std::lock_guard turn{checkpointing_};
  if (!online_) return std::unexpected(LogError::storage_error);
  const std::set<TopicPartition> departed = departed_cleaned_;
  const std::string path = path_ + "/" + std::string{cleaner_checkpoint_name};
  const auto done = write_file_atomically(world_, path, as_bytes(to_text(cleaned_ends_)));
  if (done) {
    for (const TopicPartition& partition : departed) departed_cleaned_.erase(partition);
    return {};
  }
  const bool is_shortage = done.error() == IoError::too_many_open || done.error() == IoError::no_space;
  if (is_shortage && shortage == Shortage::keeps_old) return {};
  if (is_shortage && shortage == Shortage::returns_error) return std::unexpected(LogError::storage_error);
  return std::unexpected(fail(done.error(), cleaner_checkpoint_name));
}

std::expected<void, LogError> LogDir::write(Checkpoint& checkpoint, Shortage shortage) {
  const std::lock_guard turn{checkpointing_};
  return write_in_turn(checkpoint, shortage);
}

std::expected<void, LogError> LogDir::write_in_turn(Checkpoint& checkpoint, Shortage shortage) {
  if (!online_) return std::unexpected(LogError::storage_error);
  const bool has_recovery_points = &checkpoint == &recovery_points_;
  const bool had_damage_changed = has_damage_changed_;
  auto done = has_recovery_points ? write_damage_list() : runtime::Result<void>{};
  // They stay listed during the write, so that `forget_departed` waits for it.
  const std::set<TopicPartition> departed = checkpoint.departed;
  const std::uint64_t stale = has_recovery_points ? stale_recovery_points_ : 0;
  const std::set<TopicPartition> listed = has_recovery_points ? unlisted_ : std::set<TopicPartition>{};
  const std::string text = checkpoint_text(checkpoint);
  const std::string path = path_ + "/" + std::string{checkpoint.name};
  if (done && has_recovery_points) done = write_manifest(manifest_text());
  if (done) done = write_file_atomically(world_, path, as_bytes(text));
  if (!done && had_damage_changed) has_damage_changed_ = true;
  if (done) {
    for (const TopicPartition& partition : departed) checkpoint.departed.erase(partition);
    for (const TopicPartition& partition : listed) unlisted_.erase(partition);
    stale_recovery_points_ -= stale;
    return {};
  }
  if (shortage == Shortage::returns_error && (done.error() == IoError::too_many_open || done.error() == IoError::no_space)) {
    (void)remove_if_exists(world_, path + std::string{temporary_suffix});
    return std::unexpected(LogError::storage_error);
  }
  if (done.error() == IoError::too_many_open && shortage == Shortage::keeps_old) return {};  // the next one may do
  if (done.error() == IoError::no_space && shortage == Shortage::keeps_old) {
    reached<"log: a checkpoint is put off, since the disk is full">();
    done = remove_if_exists(world_, path + std::string{temporary_suffix});
  }
  if (!done) return std::unexpected(fail(done.error(), checkpoint.name));
  return {};
}

std::string LogDir::checkpoint_text(const Checkpoint& checkpoint) const {
  const auto has_value = [&](const auto& entry) { return (entry.second.*checkpoint.unopened_value).has_value(); };
  std::string text = own_checkpoint_header(logs_.size() + static_cast<std::size_t>(std::ranges::count_if(unopened, has_value)));
  logs_.for_each([&](const std::string&, PartitionIndex, const LogState* log) {
    append_offset(text, log->partition, checkpoint.value(*log));
  });
  for (const auto& [partition, log] : unopened) {
    if (const std::optional<Offset>& value = log.*checkpoint.unopened_value) append_offset(text, partition, *value);
  }
  return text;
}

// The metadata log has its own evidence of a loss, and is replaced without this class.
std::string LogDir::manifest_text() const {
  DirectoryManifest manifest{.damage = damage_};
  std::erase_if(manifest.damage, [](const auto& entry) { return !is_partition_log(entry.first); });
  std::int64_t highest_id = -1;
  logs_.for_each([&](const std::string&, PartitionIndex, const LogState* log) {
    if (!is_partition_log(log->partition)) return;
    if (const auto& producers = log->producers.producers(); !producers.empty())
      highest_id = std::max(highest_id, producers.rbegin()->first.value());
    const Offset flushed = log->durable_point();
    const DirectoryManifest::Entry entry{.topic_id = log->topic_id,
                                         .generation = log->manifest.generation(),
                                         .start = log->first_offset(),
                                         .flushed = flushed,
                                         .last_epoch = log->epochs.at(flushed - 1)};
    manifest.logs.emplace_hint(manifest.logs.end(), log->partition, entry);
  });
  for (const auto& [partition, log] : unopened) manifest.logs.emplace(partition, log.listed);
  if (!manifest.logs.empty()) manifest.shutdown_epoch = shutdown_epoch;
  manifest.highest_producer_id = producer_ids.to_store(highest_id, unopened.empty(), shutdown_epoch.has_value());
  return to_text(manifest);
}

void LogDir::list_new_generations() {
  if (!has_new_generation_) return;
  const std::lock_guard turn{checkpointing_};
  if (!online_ || has_damage_changed_) return;  // the damage list comes first
  has_new_generation_ = false;
  if (!write_manifest(manifest_text())) has_new_generation_ = true;
}

// The next checkpoint syncs the directory.
runtime::Result<void> LogDir::write_manifest(const std::string& text) {
  if (text == stored_manifest_) return {};
  stored_manifest_.clear();
  const std::string path = path_ + "/" + std::string{directory_manifest_name};
  auto done = write_file_for_sync_dir(world_, path, as_bytes(text));
  if (done) stored_manifest_ = text;
  return done;
}

std::expected<void, LogError> LogDir::checkpoint_recovery_points(Shortage shortage) {
  return write(recovery_points_, shortage);
}
std::expected<void, LogError> LogDir::checkpoint_log_starts(Shortage shortage) { return write(log_starts_, shortage); }
std::expected<void, LogError> LogDir::checkpoint_high_watermarks(Shortage shortage) {
  return write(high_watermarks_, shortage);
}

void LogDir::note_unlisted(const TopicPartition& partition) {
  if (is_partition_log(partition)) unlisted_.insert(partition);
}

std::expected<void, LogError> LogDir::list_new_logs() {
  if (unlisted_.empty()) return {};
  const std::lock_guard turn{checkpointing_};
  if (unlisted_.empty()) return {};
  return write_in_turn(recovery_points_, Shortage::keeps_old);
}

void LogDir::release_lock() {
  const std::lock_guard turn{checkpointing_};
  lock.reset();
}

void LogDir::delete_later(std::vector<std::string> paths, std::int64_t delay_ms) {
  const Instant due = world_.now() + saturated_duration<std::chrono::milliseconds>(delay_ms);
  for (std::string& path : paths) deletions_.emplace(due, std::move(path));
  deletions_changed_.notify_all();
}

runtime::Result<void> LogDir::delete_path(const std::string& path) {
  if (stale_recovery_points_ > 0 && path.ends_with("-delete")) {
    // The files go first, because the checkpoint may need their space.
    const auto files = world_.list(path);
    if (!files) return files.error() == IoError::not_found ? runtime::Result<void>{} : std::unexpected(files.error());
    for (const runtime::DirectoryEntry& file : *files) {
      if (auto removed = remove_if_exists(world_, path + "/" + file.name); !removed) return removed;
    }
    if (!checkpoint_recovery_points(Shortage::keeps_old)) return {};
    if (stale_recovery_points_ > 0) {
      constexpr std::int64_t retry_ms = 1'000;
      delete_later({path}, retry_ms);
      return {};
    }
  }
  auto removed = remove_if_exists(world_, path);
  if (!removed && (removed.error() == IoError::is_a_directory || removed.error() == IoError::not_empty)) {
    removed = remove_directory(world_, path);
  }
  return removed;
}

void LogDir::expedite_deletions() {
  const Instant now = world_.now();
  for (auto later = deletions_.upper_bound(now); later != deletions_.end();) {
    auto deletion = deletions_.extract(later++);
    deletion.key() = now;
    deletions_.insert(std::move(deletion));
  }
  deletions_changed_.notify_all();
}

void LogDir::run_deletions() {
  while (!stopping_ && online_) {
    if (deletions_.empty()) {
      deletions_changed_.wait();
      continue;
    }
    const Instant due = deletions_.begin()->first;
    if (world_.now() < due) {
      (void)deletions_changed_.wait_until(due);
      continue;
    }
    const std::string path = std::move(deletions_.begin()->second);
    deletions_.erase(deletions_.begin());
    if (auto removed = delete_path(path); !removed) (void)fail(removed.error(), "delete");
  }
}

void LogDir::wait_until(Instant until) {
  (void)stopped_.wait_until(until, [&] { return stopping_; });
}

void LogDir::stop() {
  stopping_ = true;
  stopped_.notify_all();
  deletions_changed_.notify_all();
}

}  // namespace squall::log
