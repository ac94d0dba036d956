// The records written to parts of the cluster, and the times at which a steady flow of them stopped.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/doctor/diagnosis/cluster_view.h"

namespace squall::doctor {

struct WriteFlow {
  enum class Kind : std::uint8_t { cluster, topic, node, partition, client };
  Kind kind = Kind::cluster;
  std::string subject;
  std::string title;  // "to topic orders"
  Signal records_per_second{};
  std::vector<PartitionKey> partitions{};  // those that got records in the window
  std::vector<std::string_view> topics{};
  const NodeView* node = nullptr;
  std::string_view client{};
};

struct WriteStop {
  Points points;
  double usual_per_second = 0;
  bool has_caught_up = false;  // the missing records came in a burst afterwards, so their producers had been waiting
};

// The widest flows come first, starting with the cluster's.
[[nodiscard]] std::vector<WriteFlow> write_flows(const ClusterView& view);
// A flow that comes and goes from the start has no stops, because its pauses say nothing.
[[nodiscard]] std::vector<WriteStop> stops_of(const Timeline& time, const Signal& records_per_second);
// The leader, or the preferred one if there is none. Null if both are unknown.
[[nodiscard]] const NodeView* leading_node(const ClusterView& view, const PartitionKey& key);

}  // namespace squall::doctor
