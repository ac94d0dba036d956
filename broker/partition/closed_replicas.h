// The replicas that have no Partition yet, because their logs were not opened at the start (docs/internals/log.md).
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "broker/node/metadata_image.h"
#include "core/log/topic_partition.h"
#include "core/runtime/condition.h"

namespace squall::broker {

// Whether no election and no other replica depends on this one. Its log must otherwise be checked at once.
[[nodiscard]] bool may_stay_closed(const PartitionImage& state, NodeId self);

class ClosedReplicas {
 public:
  explicit ClosedReplicas(runtime::World& world) : changed_{world} {}

  [[nodiscard]] bool empty() const { return closed_.empty(); }
  [[nodiscard]] bool contains(const log::TopicPartition& name) const { return closed_.contains(name); }
  [[nodiscard]] std::vector<log::TopicPartition> all() const { return {closed_.begin(), closed_.end()}; }
  [[nodiscard]] std::vector<log::TopicPartition> of_topic(const std::string& topic) const;
  void add(log::TopicPartition name) { closed_.insert(std::move(name)); }
  void remove(const log::TopicPartition& name);

  // A request needs this replica, so it is opened before the others. Does nothing if it is not closed.
  void demand(const log::TopicPartition& name);
  // Demands these replicas, and waits until they are open, until the deadline, or until `stop`.
  void await(std::span<const log::TopicPartition> names, Instant deadline);
  // False if some are still closed at the deadline, or after `stop`.
  [[nodiscard]] bool wait_until_empty(Instant deadline);
  // Waits for demands, and returns at most `count_max`. Empty once no replica is closed, or after `stop`.
  [[nodiscard]] std::vector<log::TopicPartition> next_demands(std::size_t count_max);

  void stop();
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }

 private:
  std::set<log::TopicPartition> closed_;
  std::set<log::TopicPartition> demanded_;  // Invariant: a subset of `closed_`.
  runtime::Condition changed_;
  bool is_stopped_ = false;
};

}  // namespace squall::broker
