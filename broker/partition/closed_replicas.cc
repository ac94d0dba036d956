#include "broker/partition/closed_replicas.h"

#include <algorithm>

#include "core/base/reached.h"

namespace squall::broker {

bool may_stay_closed(const PartitionImage& state, NodeId self) {
  if (state.replicas.size() == 1) return true;
  // Without a leader, the controller may compare the logs of all replicas.
  return state.leader != no_node && !state.in_sync_replicas.contains(self) && !state.eligible_leader_replicas().contains(self);
}

std::vector<log::TopicPartition> ClosedReplicas::of_topic(const std::string& topic) const {
  return {closed_.lower_bound({topic, PartitionIndex{0}}), closed_.upper_bound({topic, PartitionIndex{INT32_MAX}})};
}

void ClosedReplicas::remove(const log::TopicPartition& name) {
  demanded_.erase(name);
  if (closed_.erase(name) > 0) changed_.notify_all();
}

void ClosedReplicas::demand(const log::TopicPartition& name) {
  if (contains(name) && demanded_.insert(name).second) changed_.notify_all();
}

void ClosedReplicas::await(std::span<const log::TopicPartition> names, Instant deadline) {
  for (const log::TopicPartition& name : names) demand(name);
  for (const log::TopicPartition& name : names) {
    if (contains(name)) reached<"broker: a request waits for a log to be opened">();
    if (!changed_.wait_until(deadline, [&] { return is_stopped_ || !contains(name); })) return;
  }
}

bool ClosedReplicas::wait_until_empty(Instant deadline) {
  return changed_.wait_until(deadline, [this] { return is_stopped_ || closed_.empty(); }) && closed_.empty();
}

std::vector<log::TopicPartition> ClosedReplicas::next_demands(std::size_t count_max) {
  changed_.wait([this] { return is_stopped_ || closed_.empty() || !demanded_.empty(); });
  std::vector<log::TopicPartition> names;
  while (!is_stopped_ && !demanded_.empty() && names.size() < count_max) {
    names.push_back(std::move(demanded_.extract(demanded_.begin()).value()));
  }
  return names;
}

void ClosedReplicas::stop() {
  is_stopped_ = true;
  changed_.notify_all();
}

}  // namespace squall::broker
