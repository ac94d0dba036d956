// All logs of one node, over one or more log directories (log.dirs).
//
// Owns the directories' locks, meta.properties, checkpoints and the background work: retention, compaction, checkpoints,
// producer expiry.
// A directory in which an I/O error occurred goes offline: its logs refuse everything with storage_error, the other
// directories go on, and `on_dir_failed` is told, once. Whether a node without directories goes on is its owner's decision.
//
// Order of use: create, open, start, ..., shutdown. All calls on fibers of the World; `open`, `create_log`, `remove_log` and
// `shutdown` may wait.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/cleaner/settings.h"
#include "core/log/log.h"
#include "core/log/log_config.h"
#include "core/log/log_error.h"
#include "core/log/topic_partition.h"
#include "core/runtime/world.h"

namespace squall::log {

struct LogManagerOptions {
  std::vector<std::string> log_dirs;  // log.dirs; created if absent (their parents must exist)
  std::string cluster_id;             // written to a new directory; must equal that of an old one
  NodeId node_id = no_node;
  // A lower version of meta.properties is upgraded. Kafka in ZooKeeper mode accepts only 0.
  std::int32_t meta_properties_version = 1;
  // Directories for which the sync of a parent has failed. Such a directory goes offline unless it is formatted already.
  std::map<std::string, runtime::IoError> unsynced_dirs{};
  // The configuration of a topic's logs, asked at open and at create_log.
  std::function<LogConfig(std::string_view topic)> config_of;
  std::optional<std::string> only_topic;  // for a dry run: `open` skips the logs of all other topics
  std::function<void(const std::string& dir)> on_dir_failed;
  // Disk space to set aside in each directory for a start on a full disk; 0: none. Such a start applies retention at once, to
  // the topics for which `knows_topic` is true.
  std::uint64_t reserve_bytes = 0;
  std::function<bool(std::string_view topic)> knows_topic{};        // false while `config_of` returns only defaults
  std::function<void(const TopicPartition&)> on_log_start_moved;    // by retention; may be empty
  std::function<void()> on_tick;                                    // called about every 5 s, or more often; may be empty
  std::int64_t retention_check_interval_ms = 300'000;               // log.retention.check.interval.ms
  std::int64_t recovery_point_checkpoint_interval_ms = 60'000;      // log.flush.offset.checkpoint.interval.ms
  std::int64_t log_start_checkpoint_interval_ms = 60'000;           // log.flush.start.offset.checkpoint.interval.ms
  std::int64_t high_watermark_checkpoint_interval_ms = 5'000;       // replica.high.watermark.checkpoint.interval.ms
  std::int64_t producer_id_expiration_ms = 86'400'000;              // producer.id.expiration.ms
  std::int64_t producer_id_expiration_check_interval_ms = 600'000;  // producer.id.expiration.check.interval.ms
  std::int32_t recovery_fibers_per_dir = 2;                         // num.recovery.threads.per.data.dir
  std::vector<std::string> unreadable_dirs{};  // they go offline, because the caller got an I/O error in listing them
  // `open` loads this many of each directory's busiest logs, and those that cannot wait. The others stay unopened.
  std::size_t start_logs_max = SIZE_MAX;
  // A log gets a recovery checkpoint when its active segment has grown by this many bytes, which is at least 1.
  std::uint64_t checkpoint_bytes_min = UINT64_MAX;
};

// Why `open` gave up: no directory is usable, or one belongs to another cluster or node.
struct OpenError {
  std::string dir;
  std::string reason;         // one clear line
  bool bad_identity = false;  // meta.properties is missing or corrupt, or contradicts this node
};

struct LogDirInfo {
  std::string path;
  Uuid directory_id;
  bool online = true;
  std::string failure{};                   // what failed and why, if it is not online
  std::vector<std::shared_ptr<Log>> logs;  // the open ones, by partition
  bool cordoned = false;
  bool are_inodes_scarce = false;
};

class LogCopy;
class LogMove;       // core/log/move/log_move.h
class ManagerState;  // core/log/manager/manager_state.h

// Whether a partition may have a log already (Kafka's `isNew`).
enum class PartitionAge { made_now, known };

// When a new log gets its files. Those that come with the first record spare a large cluster most of its files, and a topic
// that is made the disk. Where there are several directories they are made at once all the same: a start that finds one of them
// offline must know which logs are in the others.
enum class LogFiles { at_once, with_first_record };

class LogManager {
 public:
  LogManager(runtime::World& world, LogManagerOptions options);
  ~LogManager();  // does not wait, writes nothing: as a crash would
  LogManager(const LogManager&) = delete;
  LogManager& operator=(const LogManager&) = delete;

  // Locks the directories, reads or writes meta.properties, removes the clean-shutdown marks (KAFKA-10471), loads and recovers
  // the logs (see `start_logs_max`). A directory that fails goes offline; an error only when none is left or a directory is
  // somebody else's. It ends with a commit of what recovery has changed. A log with offset gaps needs its topic's configuration
  // for that, so `create_log` checks and commits it.
  std::expected<void, OpenError> open();
  // Starts the background fibers.
  void start();
  // Stops the background work, flushes all logs, writes snapshots, checkpoints and the clean-shutdown marks. The logs refuse
  // appends afterwards.
  void shutdown(std::int64_t broker_epoch = -1);

  [[nodiscard]] std::size_t unopened_count() const;
  [[nodiscard]] bool is_unopened(const TopicPartition& partition, Uuid topic_id) const;
  [[nodiscard]] std::vector<TopicPartition> unopened_logs() const;  // the busiest first
  // Loads, recovers and commits those that are unopened. Creating, removing and retention do so themselves. May wait.
  void open_logs(std::span<const TopicPartition> partitions);
  // Whether a log that the start left unopened may know a producer id of `first` or more.
  [[nodiscard]] bool may_know_producer_ids_from(std::int64_t first) const;
  // Call it at the start: a running producer may have an id that no log knows yet. May wait.
  void expect_producer_ids_below(std::int64_t end);
  // Call it until it returns true, before giving out ids up to `highest`. False if no disk has stored it within two seconds.
  [[nodiscard]] bool store_producer_id_bound(std::int64_t highest);
  // Call it before a log can get a producer id that this broker has not given out. Does not wait.
  void expect_foreign_producer_ids();

  // Null if there is none, or it is unopened. A log in a failed directory is found, and refuses.
  [[nodiscard]] std::shared_ptr<Log> find(const TopicPartition& partition) const;
  [[nodiscard]] std::vector<std::shared_ptr<Log>> logs() const;  // the open ones, sorted by partition
  // The existing log, or a new empty one in the online directory with the fewest logs; durable when it returns. Partition
  // metadata of another topic id means a stray of a deleted topic: it is set aside first (KAFKA-14616). The log of a known
  // partition may be in a directory that is offline: while there is one, storage_error instead of a second, empty log. Calls
  // for different partitions may overlap, and then share what they wait for. A new one is made in the directory `only_in`,
  // where that is said. One whose files come later is as good as gone after a restart, and is made again: it was empty.
  std::expected<std::shared_ptr<Log>, LogError> create_log(const TopicPartition& partition, Uuid topic_id,
                                                           PartitionAge age = PartitionAge::known,
                                                           std::string_view only_in = {}, LogFiles files = LogFiles::at_once);
  // The partition's next new log goes into `dir`, one of log.dirs, if that is online. Not kept across restarts.
  void prefer_directory(const TopicPartition& partition, std::string dir);
  // From now on, a new log goes into one of `dirs` only if no other directory is online, or to replace a damaged log.
  void cordon(const std::vector<std::string>& dirs);
  // A move of `log` to `dir` that has not begun. Null if `dir` is not another one of log.dirs.
  [[nodiscard]] std::unique_ptr<LogMove> move_log(std::shared_ptr<Log> log, std::string_view dir);
  // The moves that `open` found unfinished. They have begun again.
  [[nodiscard]] std::vector<std::unique_ptr<LogMove>> take_interrupted_moves();
  // Renames the directory, if there is one, to `<name>.<id>-delete` (durable when it returns); its files go after
  // file.delete.delay.ms.
  std::expected<void, LogError> remove_log(const TopicPartition& partition);
  // Renames it to `<name>.<id>-stray`: kept for the operator, served to nobody.
  std::expected<void, LogError> set_aside(const TopicPartition& partition);
  // What the recovery point says was synced when the directories were opened, if the log ended below it, or was not there:
  // synced records are gone. It holds across restarts, until the damage is forgotten. Nothing where all of them were found.
  [[nodiscard]] std::optional<Offset> lost_below(const TopicPartition& partition) const;
  // The partitions that an online directory lists as damaged.
  [[nodiscard]] std::set<TopicPartition> damaged_logs() const;
  // Writes the damage lists that have changed. May wait.
  void store_damage();
  // Like `set_aside`, for a damaged log that a peer will replace. The next log of the partition inherits the damage.
  // With `deletes`, its space is free when this returns.
  std::expected<void, LogError> set_aside_for_repair(const TopicPartition& partition, bool deletes = false);
  // An empty copy for the refill of a damaged log.
  [[nodiscard]] std::unique_ptr<LogCopy> begin_copy(std::shared_ptr<Log> log);
  // Closes the original, and opens the finished copy in its place, listed as lacking its end. Null after an error, or if the
  // original's offsets have moved. No call that creates or removes a log may overlap it. May wait.
  [[nodiscard]] std::shared_ptr<Log> switch_to_copy(const LogCopy& copy, Offset original_end);
  // Forgets the damage (core/log/damage/damage.h) of each partition for which `is_needed` is false. May wait if there is any.
  void retain_damage(const std::function<bool(const TopicPartition&)>& is_needed);
  // Whether `open` found logs that it skipped because of `only_topic`.
  [[nodiscard]] bool has_skipped_logs() const;
  // Asks `config_of` again for the logs of `topic`.
  void config_changed(std::string_view topic);

  [[nodiscard]] std::vector<LogDirInfo> dirs() const;  // in the order of log.dirs
  [[nodiscard]] bool is_online(Uuid directory) const;
  // Whether no directory has failed and no log is quarantined. Costs nothing, however many logs there are.
  [[nodiscard]] bool all_usable() const;
  [[nodiscard]] std::string cluster_id() const;
  // True if every directory had its clean-shutdown mark and no log is damaged; the broker epoch that they agree on, or -1.
  [[nodiscard]] bool was_clean_shutdown() const;
  [[nodiscard]] std::int64_t previous_broker_epoch() const;

  // At any time. The defaults apply until then.
  void configure_cleaner(const CleanerSettings& settings);

  // One pass of the background work each, at once.
  void set_producer_id_expiration(std::int64_t ms);
  void run_retention();
  bool run_cleaner();  // returns whether it cleaned a log
  void checkpoint();

 private:
  std::shared_ptr<ManagerState> state_;
};

}  // namespace squall::log
