// Follows what a request to a partition waits for inside the cluster: a controller, a leader, replicas or a resource.
//
// A timer is awaited only if its expiry can end the wait. A follower's removal cannot, if too few replicas would remain.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

#include "sim/causes/obstacles.h"
#include "sim/causes/replica_summary.h"

namespace squall::scenarios {

struct PartitionRequest {
  std::string_view topic;
  std::int32_t index = 0;
  RecordIndex client = not_recorded;
  bool needs_isr = false;  // it waits until records are committed
};

class PartitionWaits {
 public:
  PartitionWaits(const Cluster& cluster, const Obstacles& obstacles) : cluster_{cluster}, obstacles_{obstacles} {}

  // Call it after `Obstacles::sample`.
  void sample();

  // The last known metadata; null if there was none yet.
  [[nodiscard]] const raft::MetadataImage* image() const { return image_.get(); }
  [[nodiscard]] std::optional<PartitionView> partition(std::string_view topic, std::int32_t index) const;
  // No wait if a controller can change the metadata.
  [[nodiscard]] const Wait& controller() const { return controller_; }
  [[nodiscard]] RecordIndex controller_node() const { return controller_node_; }
  [[nodiscard]] Wait ensemble() const;
  // Why the broker cannot keep its session.
  [[nodiscard]] Obstacle session(RecordIndex broker) const;

  // No wait if the partition can serve the request.
  [[nodiscard]] Wait unavailable(const PartitionRequest& request) const;
  // What delays a request that `server` has got, or is getting.
  [[nodiscard]] Wait slowness(const PartitionRequest& request, RecordIndex server) const;

  // By node: those with a replica outside its ISR, and those that get a new replica.
  [[nodiscard]] const std::set<RecordIndex>& lagging() const { return lagging_; }
  [[nodiscard]] const std::set<RecordIndex>& reassignment_targets() const { return reassignment_targets_; }

 private:
  void summarize_replicas();
  [[nodiscard]] std::set<RecordIndex> followers_of(RecordIndex leader) const;
  [[nodiscard]] Wait find_controller();
  [[nodiscard]] Obstacle lack_of_majority(RecordIndex controller) const;
  [[nodiscard]] std::int32_t min_isr_of(const PartitionRequest& request, const PartitionView& view) const;
  [[nodiscard]] std::optional<Offset> log_end(const PartitionRequest& request, RecordIndex broker) const;
  [[nodiscard]] Obstacle offline_replica(const PartitionRequest& request, RecordIndex broker) const;
  [[nodiscard]] Wait without_leader(const PartitionRequest& request, const PartitionView& view, Obstacle obstacle) const;
  [[nodiscard]] Wait for_followers(const PartitionRequest& request, const PartitionView& view) const;

  const Cluster& cluster_;
  const Obstacles& obstacles_;
  std::shared_ptr<const raft::MetadataImage> image_;
  Wait controller_;
  RecordIndex controller_node_ = not_recorded;  // the last one that worked
  ReplicaSummary summary_;
  // These repeat the summary by node.
  std::map<RecordIndex, std::set<RecordIndex>> followers_;  // in an ISR, by their leader
  std::set<RecordIndex> lagging_;
  std::set<RecordIndex> reassignment_targets_;
};

}  // namespace squall::scenarios
