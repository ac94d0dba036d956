// An observation arranged by node, partition and group. It refers to the observation, which must outlive it.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/doctor/diagnosis/timeline.h"
#include "tools/doctor/model/observation.h"

namespace squall::doctor {

struct NodeView {
  NodeId id;
  const NodeInfo* info = nullptr;
  bool has_metrics = false;  // of its own process, not only from the admin API
  Signal scraped{};          // 1 where a scrape succeeded, otherwise 0
  Signal restarts{};         // 1 at the first point of each new process, otherwise 0
  double uptime_seconds = unknown;

  [[nodiscard]] std::string name() const;     // "broker 2" or "controller 100"
  [[nodiscard]] std::string subject() const;  // "broker:2"
};

using PartitionKey = std::pair<std::string_view, std::int32_t>;

struct PartitionView {
  Signal end_offset;  // the high watermark if it is known, otherwise the end of the longest log
  Signal records_per_second;
  double bytes_per_second = unknown;  // recent
};

// One partition of a group. It keeps only one signal, because there may be many more of these than partitions.
struct ConsumedPartition {
  PartitionKey key;
  double lag_records = unknown;
  double lag_seconds = unknown;
  double earlier_lag_seconds = unknown;
  double recent_lag_seconds_min = unknown;
  double produced_per_second = unknown;  // recent
  double consumed_per_second = unknown;  // recent
  Signal committed{};
};

struct GroupView {
  std::vector<ConsumedPartition> partitions;
  Signal lag_records;  // the sum of all partitions
  Signal lag_seconds;  // of the worst partition
  Signal consumed_per_second;
  Signal rewound_records;
  Signal members;
};

class ClusterView {
 public:
  explicit ClusterView(const Observation& observation, std::optional<TimeMs> focus_ms = {});

  [[nodiscard]] std::vector<const Series*> series_of(const NodeView& node, std::string_view name,
                                                     std::initializer_list<Label> labels = {}) const;
  // The mean duration in each interval, from a histogram's sum and count.
  [[nodiscard]] Signal mean_seconds(const NodeView& node, std::string_view histogram,
                                    std::initializer_list<Label> labels) const;
  // Null if there is no such node.
  [[nodiscard]] const NodeView* node(std::string_view id) const;
  [[nodiscard]] std::size_t broker_count() const;
  // Squall has client quotas only with KRaft.
  [[nodiscard]] bool has_quotas() const;

  const SeriesSet& metrics;
  const ClusterInfo& cluster;
  const Timeline time;
  std::vector<NodeView> nodes;  // sorted by id
  std::map<PartitionKey, PartitionView> partitions;
  std::map<std::string_view, GroupView> groups;
};

[[nodiscard]] std::optional<std::int32_t> parse_index(std::string_view text);
// Groups series by their topic and partition labels, and drops those without valid ones.
[[nodiscard]] std::map<PartitionKey, std::vector<const Series*>> by_partition(SeriesList all);
[[nodiscard]] std::string partition_name(const PartitionKey& key);  // "orders/3"
[[nodiscard]] inline bool is_internal_topic(std::string_view topic) { return topic.starts_with("__"); }

}  // namespace squall::doctor
