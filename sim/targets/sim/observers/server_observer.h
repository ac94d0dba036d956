// Observes one broker or controller. It reads the node's logs from its disks, and passes each decision to the monitors.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/node/node_observer.h"
#include "broker/partition/core/types.h"
#include "core/base/name_map.h"
#include "sim/features/compaction/nodes/cleaner_observer.h"
#include "sim/features/quorum/nodes/lifecycle_monitor.h"
#include "sim/features/quorum/nodes/quorum_observer.h"
#include "sim/features/storage/nodes/flush_timer_monitor.h"
#include "sim/features/storage/nodes/retention_rules.h"
#include "sim/features/storage/nodes/storage_claims.h"
#include "sim/features/zookeeper/nodes/znode_controller_observer.h"
#include "sim/targets/sim/observers/cluster_state.h"

namespace squall::broker {
class Broker;
}

namespace squall::log {
class Log;
}

namespace squall::scenarios {

struct TieredReplica;

class ServerObserver final : public broker::NodeObserver {
 public:
  ServerObserver(ClusterState& cluster, sim::Node& machine, NodeId id)
      : cluster_{cluster}, machine_{machine}, id_{id}, quorum_{cluster, machine, id} {}
  virtual ~ServerObserver() = default;
  ServerObserver(const ServerObserver&) = delete;
  ServerObserver& operator=(const ServerObserver&) = delete;

  // `broker` stays valid until `process_ended`.
  void process_started(const broker::Broker& broker);
  void process_ended();
  void event(const runtime::ProductEvent& event);
  // A file is about to be renamed.
  void renaming(const std::string& from, const std::string& to);
  // The same, but `from` is empty for a new file, and `to` for a removal.
  void sample_restart_at_entry(const std::string& from, const std::string& to);
  void for_each_tiered_leader(const std::function<void(const TieredReplica&)>& visit);

  [[nodiscard]] raft::MetadataObserver& metadata() override { return quorum_; }
  [[nodiscard]] zookeeper::ControllerObserver& znode_controller() override { return znode_controller_; }
  void role_applied(const broker::Partition& partition) override;
  void removing(const broker::Partition& partition) override;
  void closing(const broker::Partition& partition) override { stop_tracking(partition); }
  void high_watermark_advanced(const broker::Partition& partition) override;
  void fetch_counted(const broker::Partition& partition, const broker::ObservedFetch& fetch) override;
  void acknowledging(const broker::Partition& partition, LeaderEpoch epoch, Offset end) override;
  void truncating(const broker::Partition& partition, Offset end) override;
  void fetch_applied(const broker::Partition& partition) override;
  void sending(const protocol::BrokerRegistrationRequest& request) override;
  void sending(const protocol::BrokerHeartbeatRequest& request) override;
  void producer_ids_received(std::int64_t first, std::int64_t count) override;
  void forward_unanswered() override { ++cluster_.unanswered_forwards; }
  void control_request_accepted(std::int32_t controller_epoch, std::int64_t broker_epoch) override;

 private:
  // A replica that the running process has open. An empty one is tracked only once its partition has a monitor.
  struct Replica {
    const broker::Partition& partition;
    PartitionMonitor& monitor;
    StoredLog files;
    std::int64_t flush_messages;  // unlimited once it has changed, because earlier appends followed another policy
    Offset unobserved_end{0};     // earlier records were appended before a repair ended, under a higher flush.messages
    FlushTimerMonitor flush_timer;
    RetentionWatch retention{};
    bool is_truncating = false;
    broker::PartitionEpoch partition_epoch = broker::no_partition_epoch;  // the highest that it has had
    Offset image_end = no_offset;                                         // of the last image that it was compared with
  };
  // A replica that a fault has damaged.
  struct Damaged {
    int faults = 0;
    bool is_observed = true;
    std::int64_t flush_messages_max = 0;  // the highest setting under which the replica may have appended
  };
  enum class Resume : bool { no, if_repaired };

  [[nodiscard]] Check check(const CheckInfo& info) const { return {cluster_.checks, info}; }
  [[nodiscard]] Subject subject(const broker::Partition& partition) const;
  [[nodiscard]] bool is_checked() const;
  // Whether the files outside the logs are checked too.
  [[nodiscard]] bool are_directories_checked() const;
  // False from a fault on the replica's files until they are repaired. It is not tracked meanwhile. Resume only between writes.
  [[nodiscard]] bool is_observed(const broker::Partition& partition, Resume resume) {
    return !cluster_.scope.disk_corrupted() || is_observed_after_corruption(partition, resume);
  }
  [[nodiscard]] bool is_observed_after_corruption(const broker::Partition& partition, Resume resume);
  [[nodiscard]] bool resume_tracking(const broker::Partition& partition);
  void stop_tracking(const broker::Partition& partition);
  // The broker epoch in the clean-shutdown markers, or -1 if they differ. Nothing if a log directory has none.
  [[nodiscard]] std::optional<std::int64_t> marker_epoch() const;
  // Null if the replica is not tracked, damaged or offline.
  [[nodiscard]] Replica* find(const broker::Partition& partition, Resume resume = Resume::no);
  // Both return null if the replica is not tracked.
  [[nodiscard]] Replica* find_tracked(const broker::Partition& partition);
  [[nodiscard]] Replica* find_by_name(std::string_view name);
  Replica& track(const broker::Partition& partition, Offset end);
  void unobserved_log_event(const runtime::ProductEvent& event);
  void records_lost(const runtime::ProductEvent& event);
  void log_recovered(const runtime::ProductEvent& event);
  void log_damaged(const runtime::ProductEvent& event);
  // A broker stores the end of a repair later. Until then, its next start would report the damage again.
  void end_stored_repairs();
  // The directories on the disks that hold a log of this name.
  [[nodiscard]] std::vector<std::string> paths_of_log(std::string_view name) const;
  void log_moved(const runtime::ProductEvent& event);
  void log_event(const runtime::ProductEvent& event);
  void appended(Replica& replica, Offset end);
  void note_committed(Replica& replica, Offset end);
  static void note_cleanup_policy(Replica& replica);
  [[nodiscard]] bool producers_may_expire() const;
  void check_epoch_cache(Replica& replica);
  void check_producers(const Replica& replica) const;
  // Returns whether the replica has a position to fetch from.
  bool check_position(const Replica& replica) const;
  void check_metadata(Replica& replica);
  void check_flush_policy(Replica& replica, Offset end);
  void sample_restart(std::string_view log_name, std::string_view trigger);
  void sample_restart_at_event(const runtime::ProductEvent& event);
  void sample_idle_restarts();
  // The process has not opened its logs yet, or has closed them.
  void sample_verifier() const;

  // ---- server_observer_tiers.cc ----
  [[nodiscard]] TieredReplica tiered_view(const Replica& replica) const;
  // Reads the files again up to `end`. The result includes the records that are only in the store.
  [[nodiscard]] static LogShape load_shape(StoredLog& files, const log::Log& log, Offset end);
  // After the monitor has got the result of `load_shape`. `start_max` is the highest log start before that.
  void check_remote_part(const Replica& replica, Offset start_max);
  void local_start_moved(Replica& replica, Offset start);
  [[nodiscard]] LogStartMove start_move(const Replica& replica, Offset from, Offset to) const;
  void check_retention(const Replica& replica, Offset start) const;

  ClusterState& cluster_;
  sim::Node& machine_;
  NodeId id_;
  QuorumObserver quorum_;
  StorageClaims claims_{cluster_.checks, machine_.name(), id_};
  CleanerObserver cleaner_{cluster_.checks, machine_.name()};
  ZnodeControllerObserver znode_controller_{cluster_.checks, id_, [this] { return is_checked(); }};
  std::optional<LifecycleMonitor> lifecycle_;
  const broker::Broker* broker_ = nullptr;  // null while there is no process
  int wipes_ = 0;                           // before the last process started
  std::set<std::string> unstored_repairs_;  // by directory name
  std::vector<std::string> failed_directories_;
  std::set<std::string> recovered_logs_;    // the paths of those that this process has recovered and not given a role yet
  std::map<std::string, Damaged> damaged_;  // by directory name
  std::set<std::pair<std::string, std::string>> due_restarts_;  // log names and triggers that wait until the log is idle
  // Neither map is iterated.
  std::unordered_map<const broker::Partition*, Replica> tracked_;
  NameMap<Replica*> by_name_;
  // In ZooKeeper mode.
  std::int32_t controller_epoch_ = -1;      // the highest that this process has accepted
  std::int64_t previous_broker_epoch_ = 0;  // of the last registration before this process started
};

}  // namespace squall::scenarios
