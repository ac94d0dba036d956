// The view into every node: what their events and their live state tell is passed on to the checks of the cluster.
//
// During the run it costs a look at each node per step of the runner, and one look-up per event that matters; what costs
// O(partitions) or reads logs is done after the heal and at the end.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "harness/engine/context.h"

namespace squall::scenarios {

class HighWatermarkMonotonic;

class ClusterWatch {
 public:
  explicit ClusterWatch(RunContext& run) : run_{run}, checks_{run.checks.nodes()} {}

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
  // By this time, a quorum request that was in flight at the heal has been answered, or has timed out and been sent again.
  [[nodiscard]] Instant quorum_retries_by() const { return quorum_retries_by_; }
  // All nodes are up and have replayed the metadata up to the same offset; in ZooKeeper mode, have been told the same.
  [[nodiscard]] bool settled() const;
  // The workloads have ended and nodes had time to settle: images, files and acknowledged changes are compared.
  // Nodes that never settle must have replayed the metadata up to `required`.
  void compare(Offset required);
  // The highest offset up to which a running node has replayed the metadata.
  [[nodiscard]] Offset newest_offset() const;

 private:
  [[nodiscard]] bool metadata_destroyed() const { return run_.checks.metadata().destroyed(); }
  [[nodiscard]] const ServerNode* server(const runtime::ProductEvent& event) const;
  // The check, which has forgotten what a process before the event's own had told.
  [[nodiscard]] HighWatermarkMonotonic& high_watermarks(const runtime::ProductEvent& event);
  void high_watermark_moved(const runtime::ProductEvent& event);
  void role_changed(const runtime::ProductEvent& event);
  void metadata_replayed(const runtime::ProductEvent& event);
  void log_truncated(const runtime::ProductEvent& event);
  void note_high_watermarks();
  void compare_metadata();
  struct Found;
  void compare_files(const std::string& partition, const std::vector<Found>& replicas);
  void compare_replicas();

  RunContext& run_;
  const NodeChecks& checks_;
  std::vector<std::uint32_t> incarnations_;                               // of the servers, as `high_watermarks` last saw them
  std::set<std::string, std::less<>> cleaned_;                            // the partitions that a cleaner has worked on
  std::map<std::pair<std::uint32_t, std::string>, Offset> local_starts_;  // of tiered replicas, by node and partition
  Instant recover_by_ = end_of_time;
  std::function<Extension()> on_deadline_;
  Instant quorum_retries_by_{};
  bool healed_ = false;
  bool told_ = false;
};

}  // namespace squall::scenarios
