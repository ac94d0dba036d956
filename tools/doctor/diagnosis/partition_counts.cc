#include "tools/doctor/diagnosis/partition_counts.h"

#include <algorithm>
#include <charconv>

namespace squall::doctor {

double numeric_setting(const Settings& settings, std::string_view name) {
  const auto found = settings.find(name);
  if (found == settings.end()) return unknown;
  const std::string& text = found->second;
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() ? value : unknown;
}

PartitionCounts count_partitions(const ClusterView& view) {
  PartitionCounts counts;
  const auto adding = by_partition(view.metrics.select("squall_partition_adding_replicas"));
  for (const auto& [name, topic] : view.cluster.topics) {
    const double min_isr = numeric_setting(topic.settings, "min.insync.replicas");
    for (const auto& [index, partition] : topic.partitions) {
      ++counts.total;
      if (!partition.leader) {
        // If no replica can be scraped, the leader is unknown, not absent.
        if (partition.isr.empty() && view.metrics.has("squall_controller_offline_partitions")) continue;
        if (++counts.offline == 1) counts.offline_example = partition_name({name, index});
        continue;
      }
      auto added = static_cast<double>(partition.adding.size());
      if (const auto series = adding.find({name, index}); series != adding.end()) {
        added = std::fmax(added, view.time.max(series->second).latest());
      }
      const auto in_sync = static_cast<double>(partition.isr.size());
      if (in_sync >= static_cast<double>(partition.replicas.size()) - added) continue;
      if (++counts.under_replicated == 1) counts.under_replicated_example = partition_name({name, index});
      if (in_sync < min_isr) ++counts.under_min_isr;
    }
  }
  const auto sum = [&view](const char* name) { return view.time.sum(view.metrics.select(name)).latest(); };
  const auto max = [&view](const char* name) {
    // Unlike Timeline::max(), a sum keeps the value of a controller whose next scrape is not due yet.
    Signal highest = view.time.blank();
    for (const Series* one : view.metrics.select(name)) highest.raise_to(view.time.sum({&one, 1}));
    return highest.latest();
  };
  counts.offline = std::fmax(counts.offline, max("squall_controller_offline_partitions"));
  counts.under_replicated = std::fmax(counts.under_replicated, sum("squall_broker_under_replicated_partitions"));
  counts.under_min_isr = std::fmax(counts.under_min_isr, sum("squall_broker_under_min_isr_partitions"));
  counts.total = std::fmax(counts.total, max("squall_controller_partitions"));
  counts.total = std::fmax(counts.total, sum("squall_broker_leader_partitions"));
  counts.total = std::max({counts.total, counts.offline, counts.under_replicated, counts.under_min_isr});
  return counts;
}

}  // namespace squall::doctor
