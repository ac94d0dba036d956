// One share group of a run: its settings, and a history for each of its partitions.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/client/topic_partition.h"
#include "sim/features/share/share_history.h"

namespace squall::scenarios {
struct Cluster;
struct ClusterModel;
struct WorkloadPlan;
class ImpactMeter;
}  // namespace squall::scenarios

namespace squall::scenarios::share {

// Of a record's value.
[[nodiscard]] std::uint32_t checksum_of(ByteView value);

class ShareGroup {
 public:
  using Histories = std::map<client::TopicPartition, ShareHistory>;

  // `first` is the first of the group's workloads.
  ShareGroup(Cluster& cluster, ClusterModel& model, CheckList& checks, ImpactMeter& impact, const WorkloadPlan& first);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const WorkloadPlan& workload() const { return first_; }
  [[nodiscard]] const std::string& dead_letter_topic() const;
  [[nodiscard]] bool uses(std::string_view topic) const;
  // Empty if the group starts at the log end.
  [[nodiscard]] std::optional<std::int64_t> first_offset(const client::TopicPartition& partition) const;

  // Creates it at the first call.
  [[nodiscard]] ShareHistory& history(const client::TopicPartition& partition);
  [[nodiscard]] Histories& histories() { return histories_; }
  [[nodiscard]] ShareTotals& totals() { return totals_; }

  void acquired(const client::TopicPartition& partition, const Acquisition& acquisition);
  // The partitions whose last reported lag is 0.
  [[nodiscard]] std::set<client::TopicPartition>& without_lag() { return without_lag_; }
  // When the first lock of each working member ends, by the member's name.
  [[nodiscard]] std::map<std::string, Instant>& lock_ends() { return lock_ends_; }
  // Call it after the members have finished records, or the start offset has moved.
  void report_progress(const client::TopicPartition& partition);
  void saw_start(const client::TopicPartition& partition, std::int64_t start);

 private:
  Cluster& cluster_;
  ClusterModel& model_;
  CheckList& checks_;
  ImpactMeter& impact_;
  const WorkloadPlan& first_;
  std::string name_;
  ShareTotals totals_;
  Histories histories_;
  std::set<client::TopicPartition> without_lag_;
  std::map<std::string, Instant> lock_ends_;
};

}  // namespace squall::scenarios::share
