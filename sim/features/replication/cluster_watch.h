// Passes the events and the state of the brokers to the checks of their replicas. It reads logs only at the end of a run.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "sim/engine/cluster.h"
#include "sim/features/replication/nodes/high_watermark_monotonic.h"
#include "sim/features/replication/nodes/recovers.h"
#include "sim/features/replication/nodes/replicas_equal.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

class ClusterWatch {
 public:
  ClusterWatch(Cluster& cluster, ClusterModel& model, CheckList& checks);

  void event(const runtime::ProductEvent& event);
  // About every hundred virtual milliseconds.
  void sample();

  // Everything is healed: from here on the cluster has until `recover_by` to get well.
  void healed();
  // `decide` is called when that time is up. It may grant more time, or exempt partitions from the check.
  struct Extension {
    Duration time{};
    std::string remark{};  // is appended to a violation
  };
  void on_deadline(std::function<Extension()> decide) { on_deadline_ = std::move(decide); }
  [[nodiscard]] Instant recover_by() const { return recover_by_; }
  [[nodiscard]] bool recovered() const;
  [[nodiscard]] Recovers& recovers() { return recovers_; }
  // Call when the workloads have ended.
  void compare_replicas();

 private:
  // The check, which has forgotten what a process before the event's own had told.
  [[nodiscard]] HighWatermarkMonotonic& high_watermarks(const runtime::ProductEvent& event);
  void high_watermark_moved(const runtime::ProductEvent& event);
  void log_truncated(const runtime::ProductEvent& event);
  struct Found;
  void compare_files(const Subject& partition, const std::vector<Found>& replicas);

  Cluster& cluster_;
  ClusterModel& model_;
  History& history_;
  const Atlas& atlas_;
  HighWatermarkMonotonic high_watermarks_;
  Recovers recovers_;
  ReplicasEqual equal_;
  std::vector<std::uint32_t> incarnations_;                               // of the servers, as `high_watermarks` last saw them
  std::set<std::string, std::less<>> cleaned_;                            // the partitions that a cleaner has worked on
  std::map<std::pair<std::uint32_t, std::string>, Offset> local_starts_;  // of tiered replicas, by node and partition
  Instant recover_by_ = end_of_time;
  std::function<Extension()> on_deadline_;
  bool healed_ = false;
  bool told_ = false;
};

}  // namespace squall::scenarios
