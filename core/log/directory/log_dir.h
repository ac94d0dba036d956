// One log directory: whether it works, its checkpoints, and what is to be deleted from it later.
//
// Shared by the manager and the logs in it. The first I/O error in it takes it offline, for good.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/partition_map.h"
#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/damage/damage.h"
#include "core/log/directory/inode_reserve.h"
#include "core/log/directory/producer_id_bound.h"
#include "core/log/directory/space_guard.h"
#include "core/log/directory/unopened_log.h"
#include "core/log/log_error.h"
#include "core/log/partition/idle_log.h"
#include "core/log/topic_partition.h"
#include "core/protocol/compression.h"
#include "core/runtime/condition.h"
#include "core/runtime/gate.h"
#include "core/runtime/io.h"
#include "core/runtime/mutex.h"
#include "core/runtime/world.h"

namespace squall::log {

struct LogState;

inline constexpr std::string_view recovery_point_checkpoint_name = "recovery-point-offset-checkpoint";
inline constexpr std::string_view log_start_checkpoint_name = "log-start-offset-checkpoint";
inline constexpr std::string_view high_watermark_checkpoint_name = "replication-offset-checkpoint";
inline constexpr std::string_view cleaner_checkpoint_name = "cleaner-offset-checkpoint";
inline constexpr std::string_view clean_shutdown_name = ".kafka_cleanshutdown";
inline constexpr std::string_view lock_name = ".lock";

// What a checkpoint that finds the disk full, or no descriptor free, does to its directory: fail it, or leave the old
// checkpoint, which is still true. `returns_error` leaves it too, for a caller that needs the new one.
enum class Shortage : std::uint8_t { fails, keeps_old, returns_error };

class LogDir {
 public:
  LogDir(runtime::World& world, std::string path, std::function<void(const std::string&)> on_failed);
  LogDir(const LogDir&) = delete;
  LogDir& operator=(const LogDir&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] bool online() const { return online_; }
  // What failed and why, once it is offline.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  // The directory is offline from now on. Always storage_error.
  LogError fail(runtime::IoError error, std::string_view what);

  // The logs that live here; the checkpoints are taken from them.
  void add(LogState& log);
  void remove(const LogState& log);
  [[nodiscard]] std::size_t size() const { return logs_.size() + unopened.size(); }
  // The logs go, and nothing more is written of them.
  void forget_logs() { logs_.clear(); }
  // Logs that are being made here: they count where the next one is placed.
  std::size_t in_the_making = 0;
  // What was named in the directory is durable when it returns. May wait: calls that come while a sync is under way share the
  // next one.
  runtime::Result<void> sync_names();
  // The checkpoints on the disk may tell of a log that is not here (any more).
  void departed(const TopicPartition& partition);
  // The recovery point checkpoint on the disk may list such a log. Until it is rewritten, the directories of
  // removed logs stay: a start after a crash would otherwise report their records as lost.
  void note_stale_recovery_point() { ++stale_recovery_points_; }
  // May wait. They do not tell of such a log from now on: it would be taken for a new one of the same name. An error: the
  // directory has failed, or `shortage` applies.
  std::expected<void, LogError> forget_departed(const TopicPartition& partition, Shortage shortage = Shortage::fails);

  // Compares a recovered log with its stored entries. One that is too high counts as departed: it would be taken for that of
  // the records that are appended next.
  void compare_offsets(const LogState& log, std::optional<Offset> recovery_point, std::optional<Offset> log_start,
                       std::optional<Offset> high_watermark);
  // Writes each checkpoint that differs from a recovered log. A shortage returns an error. May wait.
  std::expected<void, LogError> store_recovered_offsets();

  // Writes the file, durably. Calls take turns; each writes what is true when its turn comes. May wait.
  std::expected<void, LogError> checkpoint_recovery_points(Shortage shortage = Shortage::fails);
  std::expected<void, LogError> checkpoint_log_starts(Shortage shortage = Shortage::fails);
  std::expected<void, LogError> checkpoint_high_watermarks(Shortage shortage = Shortage::fails);

  // The recovery point checkpoint is also the list of logs that must be here. This log has durable files, and no entry yet.
  void note_unlisted(const TopicPartition& partition);
  [[nodiscard]] bool is_unlisted(const TopicPartition& partition) const { return unlisted_.contains(partition); }
  // Writes that checkpoint if it lacks a log. Concurrent calls share a write, and a shortage postpones it. May wait.
  std::expected<void, LogError> list_new_logs();

  // A log has a newer manifest than the directory's manifest lists.
  void note_new_generation() { has_new_generation_ = true; }
  // Writes the directory's manifest in that case. An error only postpones it. May wait.
  void list_new_generations();

  // ---- the cleaner checkpoint ----
  // Below this offset, the log has one record per key. Nothing if it was never cleaned here.
  [[nodiscard]] std::optional<Offset> cleaned_end(const TopicPartition& partition) const;
  void set_cleaned_ends(std::map<TopicPartition, Offset> stored) { cleaned_ends_ = std::move(stored); }
  // The log was cleaned, although the checkpoint may not say so.
  void note_cleaned(const TopicPartition& partition) { cleaned_ends_.try_emplace(partition, Offset{0}); }
  // These may wait. The stored offset may lag, but is never too high: the cleaner would then remove a tombstone and keep the
  // value that it deletes.
  std::expected<void, LogError> raise_cleaned_end(const TopicPartition& partition, Offset end);
  std::expected<void, LogError> lower_cleaned_end(const TopicPartition& partition, Offset end);

  // ---- damaged logs ----
  [[nodiscard]] const DamageList& damage() const { return damage_; }
  [[nodiscard]] std::optional<Damage> damage_of(const TopicPartition& partition) const;
  // Stored before the next recovery point checkpoint, which overwrites the evidence.
  void set_damage(const TopicPartition& partition, std::optional<Damage> damage);
  // Widens the log's entry, and calls `on_damage`.
  void add_damage(const TopicPartition& partition, const Damage& found);
  // See core/log/damage/accepted_losses.h. Reads the file at most twice a second. May wait.
  [[nodiscard]] const DamageList& accepted_losses();
  // Stores the list and the recovery points now, if the list has changed. May wait.
  std::expected<void, LogError> store_damage(Shortage shortage);
  // Reads the stored list, or takes the manifest's if that is lost. May wait.
  std::expected<void, LogError> load_damage(const std::optional<DirectoryManifest>& manifest, bool has_list);
  // Whether an operator has deleted the log's line from the list, which accepts its loss.
  [[nodiscard]] bool was_damage_unlisted(const TopicPartition& partition) const { return unlisted_damage_.contains(partition); }
  void report_damage(const TopicPartition& partition, std::string_view remedy) const;

  // ---- deletion after file.delete.delay.ms: files already marked `.deleted`, directories already marked `-delete` ----
  void delete_later(std::vector<std::string> paths, std::int64_t delay_ms);
  // Cancels the delay of all pending deletions.
  void expedite_deletions();
  // The body of the fiber that does it, until `stop`. What is left over is deleted by the next start.
  void run_deletions();
  void stop();
  // Waits for a checkpoint in flight, which may have started before the directory failed, then releases the lock file.
  void release_lock();
  [[nodiscard]] bool stopping() const { return stopping_; }
  // Until `until`, or the stop if that comes first.
  void wait_until(Instant until);

  // Fibers that logs start (flushes) are inside while they run.
  [[nodiscard]] runtime::Gate& gate() { return gate_; }
  [[nodiscard]] runtime::World& world() const { return world_; }

  Uuid directory_id;
  std::weak_ptr<const IdleLog::Topic> last_idle_topic;  // see `shared_idle_topic`
  std::map<TopicPartition, UnopenedLog> unopened;
  ProducerIdBound producer_ids;
  std::uint64_t checkpoint_bytes_min = UINT64_MAX;  // see LogManagerOptions
  std::function<void()> on_cleanable;               // see Cleaner::activate; may be empty
  std::function<void()> on_damage;                  // a repair may be due; may be empty, and must not wait
  std::optional<std::int64_t> shutdown_epoch;       // set for the last checkpoints of a clean shutdown
  std::unique_ptr<runtime::FileLock> lock;
  std::size_t quarantined_logs = 0;
  std::uint64_t reserved_bytes = 0;  // by this process; see disk_reserve.cc
  InodeReserve inode_reserve;
  SpaceGuard space_guard;
  bool started_full = false;
  bool failed_full = false;     // it went offline for lack of space
  bool short_of_space = false;  // the reserve is incomplete
  bool was_clean = false;
  bool has_foreign_checkpoint = false;  // at the start; see `is_foreign_checkpoint`
  std::int64_t previous_broker_epoch = -1;
  std::string shutdown_marker;  // its text, as the start found it

 private:
  struct Checkpoint {
    std::string_view name;
    Offset (*value)(const LogState&);
    std::optional<Offset> UnopenedLog::* unopened_value;
    std::set<TopicPartition> departed{};  // logs that the file may tell of though they are not here
  };
  std::expected<void, LogError> write(Checkpoint& checkpoint, Shortage shortage);
  std::expected<void, LogError> write_in_turn(Checkpoint& checkpoint, Shortage shortage);  // holds `checkpointing_`
  std::expected<void, LogError> write_cleaned_ends(Shortage shortage);
  runtime::Result<void> write_damage_list();
  runtime::Result<void> drop_used_acceptances();
  [[nodiscard]] std::string checkpoint_text(const Checkpoint& checkpoint) const;
  [[nodiscard]] std::string manifest_text() const;
  runtime::Result<void> write_manifest(const std::string& text);
  runtime::Result<void> delete_path(const std::string& path);

  runtime::World& world_;
  std::string path_;
  std::function<void(const std::string&)> on_failed_;
  PartitionMap<std::string, LogState*> logs_;
  std::uint64_t names_asked_ = 0;   // calls of `sync_names`
  std::uint64_t names_synced_ = 0;  // of them, those whose names are durable
  bool names_syncing_ = false;
  runtime::Condition names_turn_;
  runtime::Mutex checkpointing_;
  Checkpoint recovery_points_;
  Checkpoint log_starts_;
  Checkpoint high_watermarks_;
  std::uint64_t stale_recovery_points_ = 0;
  std::set<TopicPartition> unlisted_;
  std::map<TopicPartition, Offset> cleaned_ends_;
  std::set<TopicPartition> departed_cleaned_;  // the file may still list them
  DamageList damage_;
  DamageList accepted_;
  Instant next_accepted_read_{};
  std::set<TopicPartition> unlisted_damage_;
  std::string stored_manifest_;
  bool has_damage_changed_ = false;
  bool has_new_generation_ = false;
  runtime::Gate gate_;
  runtime::Condition deletions_changed_;
  runtime::Condition stopped_;
  std::multimap<Instant, std::string> deletions_;
  std::string failure_;
  bool online_ = true;
  bool stopping_ = false;
};

}  // namespace squall::log
