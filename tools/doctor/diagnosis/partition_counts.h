// The state of replication at the end of the window, for the rules and the health score.
#pragma once

#include <string>

#include "tools/doctor/diagnosis/cluster_view.h"

namespace squall::doctor {

// From the description of the partitions, or from the brokers' gauges if those are higher.
struct PartitionCounts {
  double total = 0;
  double offline = 0;
  double under_replicated = 0;
  double under_min_isr = 0;
  std::string offline_example{};
  std::string under_replicated_example{};
};

[[nodiscard]] PartitionCounts count_partitions(const ClusterView& view);
// Unknown if the setting is absent or not a number.
[[nodiscard]] double numeric_setting(const Settings& settings, std::string_view name);

}  // namespace squall::doctor
