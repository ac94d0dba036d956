// What LogManager is made of; shared with its fibers, so that they may outlive a manager that is destroyed without a shutdown.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/base/partition_map.h"
#include "core/log/cleaner/cleaner.h"
#include "core/log/directory/log_dir.h"
#include "core/log/directory/meta_properties.h"
#include "core/log/directory/online_dirs.h"
#include "core/log/log_manager.h"
#include "core/log/manager/stored_log.h"
#include "core/log/move/log_move.h"
#include "core/runtime/condition.h"
#include "core/runtime/gate.h"

namespace squall::log {

inline constexpr std::string_view disk_reserve_name = ".squall_reserve";

class ManagerState : public std::enable_shared_from_this<ManagerState> {
 public:
  ManagerState(runtime::World& its_world, LogManagerOptions its_options);
  ~ManagerState();
  ManagerState(const ManagerState&) = delete;
  ManagerState& operator=(const ManagerState&) = delete;

  // ---- opening: manager_open.cc ----
  std::expected<void, OpenError> open();

  // ---- opening on demand: manager_on_demand.cc ----
  // Null unless the partition has a log that is not open yet.
  [[nodiscard]] std::shared_ptr<LogDir> unopened_in(const TopicPartition& partition) const;
  [[nodiscard]] std::size_t unopened_count() const;
  [[nodiscard]] std::vector<TopicPartition> unopened_logs(std::size_t count_max = SIZE_MAX,
                                                          const LogDir* only_in = nullptr) const;
  void open_logs(std::span<const TopicPartition> partitions);
  [[nodiscard]] bool raise_producer_id_bound(std::int64_t highest);
  void write_producer_id_bounds();  // in the background

  // ---- background ----
  void start();
  void stop();  // wakes every fiber; does not wait
  void run_retention(const LogDir* only_in = nullptr);
  void checkpoint();
  void expire_producers();
  void shutdown(std::int64_t broker_epoch);

  // ---- logs ----
  // Null if there is none.
  [[nodiscard]] std::shared_ptr<Log> find(const TopicPartition& partition) const {
    return logs.get(partition.topic, partition.partition);
  }
  [[nodiscard]] std::vector<std::shared_ptr<Log>> all() const;
  std::expected<std::shared_ptr<Log>, LogError> create_log(const TopicPartition& partition, Uuid topic_id, PartitionAge age,
                                                           std::string_view only_in, LogFiles files);
  // Finishes opening a log with gaps, if its topic's configuration is known.
  void check_gaps(Log& log) const;
  // Renames the log's directory to `<name>.<id>-<kind>`; the log refuses everything from then on. Empty if it has none.
  std::expected<std::string, LogError> take_out(const TopicPartition& partition, std::string_view kind,
                                                bool keeps_damage = false);
  [[nodiscard]] std::unique_ptr<LogMove> move_log(std::shared_ptr<Log> log, std::string_view dir);
  [[nodiscard]] Uuid new_id() { return Uuid::random(ids_); }

  runtime::World& world;
  LogManagerOptions options;
  std::vector<std::shared_ptr<LogDir>> dirs;
  PartitionMap<std::string, std::shared_ptr<Log>> logs;
  std::set<TopicPartition> skipped;  // because of `only_topic`
  std::map<TopicPartition, std::string> preferred_dirs;
  std::set<std::string> cordoned_dirs;
  std::vector<std::unique_ptr<LogMove>> interrupted_moves;
  std::string cluster_id;
  bool was_clean = false;
  std::int64_t previous_broker_epoch = -1;
  Cleaner cleaner{*this};

 private:
  // While one fiber makes or loads the log of a partition, others wait who want it, too. Shared, for a fiber of a node that
  // died may be the last one that has the manager.
  class CreationTurn {
   public:
    CreationTurn(std::shared_ptr<ManagerState> manager, const TopicPartition& partition)
        : manager_{std::move(manager)}, partition_{partition} {
      while (!manager_->creating_.insert(partition_).second) manager_->created_.wait();
    }
    CreationTurn(const CreationTurn&) = delete;
    CreationTurn& operator=(const CreationTurn&) = delete;
    ~CreationTurn() {
      manager_->creating_.erase(partition_);
      manager_->created_.notify_all();
    }

   private:
    std::shared_ptr<ManagerState> manager_;
    const TopicPartition partition_;
  };
  // A log that a directory's checkpoint lists, and that is not in that directory.
  struct AbsentLog {
    LogDir* dir = nullptr;
    TopicPartition partition;
    Damage damage;
    Offset flushed{0};
    bool is_retired = false;  // see RetiredLogs
  };

  std::expected<void, OpenError> claim_dirs();
  [[nodiscard]] OpenError none_usable() const;
  std::expected<std::optional<MetaProperties>, OpenError> claim_dir(LogDir& dir);
  [[nodiscard]] std::expected<void, OpenError> check_owner(const LogDir& dir, const MetaProperties& theirs) const;
  void identify(LogDir& dir, const std::optional<MetaProperties>& theirs);
  std::expected<void, OpenError> take_clean_mark(LogDir& dir);
  std::expected<void, OpenError> load_dir(const std::shared_ptr<LogDir>& dir);
  void resolve_duplicates(bool are_switches_resolved = false);
  // manager_on_demand.cc. The first moves the logs that can wait from `found` to the directory's unopened logs.
  void defer_logs(LogDir& dir, const StoredManifests& manifests, const Checkpoints& checkpoints,
                  std::vector<TopicPartition>& found) const;
  [[nodiscard]] bool needs_all_logs() const;
  // During `open`, no checkpoint may be written yet, and `settle_damage` follows.
  enum class LoadTime : std::uint8_t { during_open, after_open };
  // Both return what they have loaded, which is not committed yet.
  std::vector<std::shared_ptr<Log>> load_unopened(std::span<const TopicPartition> partitions, LoadTime time);
  std::shared_ptr<Log> load_unopened(const TopicPartition& partition, LoadTime time);
  void report_late_damage(LogDir& dir, const TopicPartition& partition);
  void open_batch(std::span<const TopicPartition> partitions);
  void open_unrecovered_logs();
  // manager_moves.cc; the first before the logs are loaded, the second after.
  void resolve_switch(LogDir& dir, const std::string& marker);
  void resolve_futures();
  // manager_damage.cc; once all directories are loaded.
  void settle_damage();
  void note_absent_logs();
  static void load_suspect_indexes(LogState& log);
  void revise_damage(LogDir& dir) const;
  // manager_commit.cc
  void commit_recovered_logs(LogDir& dir) const;  // except those that `check_gaps` commits later
  void commit_progress(const LogDir& dir) const;
  void write_recovery_checkpoints(const LogDir& dir) const;
  // disk_reserve.cc
  bool release_reserve(const LogDir& dir);  // false if there was none
  void release_reserves();
  void restore_reserves();
  void start_reclaiming();
  void reclaim_space();
  // The directories of the logs that could not be closed.
  std::vector<std::shared_ptr<LogDir>> close_logs();
  std::expected<std::shared_ptr<Log>, LogError> make_log(const std::shared_ptr<LogDir>& dir, const TopicPartition& partition,
                                                         Uuid topic_id, LogFiles files);
  // Keeps the partition's log with this topic id, or else any one, and sets the others aside.
  void choose_log(const TopicPartition& partition, Uuid topic_id);
  std::expected<std::string, LogError> retire(LogState& state, std::string_view kind, bool keeps_damage);
  [[nodiscard]] LogConfigRef config_for(const std::string& topic) const;
  template <class Work>
  void every(std::string_view name, std::int64_t interval_ms, Work work);

  Random ids_;
  std::vector<AbsentLog> absent_logs_;                                    // while opening
  std::vector<std::pair<std::shared_ptr<LogDir>, std::string>> futures_;  // likewise
  std::set<TopicPartition> creating_;                                     // each by one fiber at a time
  OnlineDirsRecord online_dirs_{world};
  runtime::Condition created_;
  runtime::Condition stopped_;
  runtime::Condition bound_written_{world};
  runtime::Gate gate_;
  runtime::Semaphore opening_cores_{world,
                                    options.log_dirs.size() * static_cast<std::uint64_t>(options.recovery_fibers_per_dir)};
  bool stopping_ = false;
  // Further logs of a partition in `logs`, from other topics of the same name, until `choose_log`.
  std::map<TopicPartition, std::vector<std::shared_ptr<Log>>> other_topic_logs_;
};

}  // namespace squall::log
