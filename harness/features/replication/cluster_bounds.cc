#include "harness/features/replication/cluster_bounds.h"

#include <fmt/format.h>

#include <algorithm>

#include "harness/verdict/impact/meter.h"

namespace squall::scenarios {

bool check_replication_bounds(RunContext& run, const PartitionHealth& health) {
  const ImpactBounds& bounds = run.scenario.expect.impact;
  if (!bounds.under_replicated_max && !bounds.below_min_isr_max && !bounds.leader_imbalance_max) return false;
  bool is_undecided = false;
  const auto check = [&](std::string_view key, const std::optional<Value>& bound, const DegradedTime& time,
                         std::string_view state) {
    if (!bound) return;
    if (time.longest.count() <= bound->least()) {
      is_undecided = is_undecided || time.partitions_left > 0;
      return;
    }
    run.impact->breach(
        key, fmt::format("{} {} {}, but {} is {}", time.partition, state, show(time.longest), key, bound->to_string()));
  };
  const ReplicationImpact times = health.times();
  check("under_replicated_max", bounds.under_replicated_max, times.under_replicated, "was under-replicated for");
  check("below_min_isr_max", bounds.below_min_isr_max, times.below_min_isr, "was below min.insync.replicas for");
  check("leader_imbalance_max", bounds.leader_imbalance_max, times.leader_imbalance,
        "lacked its preferred leader after an imbalance of");
  return is_undecided;
}

bool check_rebuild_bound(RunContext& run, const RebuildMeter& rebuilds) {
  const auto& bound = run.scenario.expect.impact.rebuild_max;
  if (!bound) return false;
  const auto [time, broker] = rebuilds.longest();
  if (time.count() <= bound->least()) return rebuilds.has_unfinished();
  run.impact->breach("rebuild_max", fmt::format("the rebuild of {} has taken {}, but rebuild_max is {}", broker_name(broker),
                                                show(time), bound->to_string()));
  return false;
}

void check_resource_bounds(RunContext& run, const std::vector<ResourcePeaks>& brokers) {
  using Figure = std::int64_t ResourcePeaks::*;
  const auto check = [&](std::string_view key, const std::optional<Value>& bound, std::string_view what, Figure amount,
                         Figure share, std::string_view suffix) {
    if (!bound || brokers.empty()) return;
    const Figure figure = bound->unit() == Unit::probability ? share : amount;
    const ResourcePeaks& worst = *std::ranges::max_element(brokers, {}, figure);
    if (worst.*figure <= bound->least()) return;
    const auto shown = [&](std::int64_t value) {
      return bound->unit() == Unit::bytes ? show_size(value).append(suffix) : show_quantity(value, bound->unit());
    };
    run.impact->breach(key, fmt::format("{} of broker-{} reached {}, but {} is {}", what, worst.broker, shown(worst.*figure),
                                        key, shown(bound->least())));
  };
  const ImpactBounds& bounds = run.scenario.expect.impact;
  using Peaks = ResourcePeaks;
  check("disk_space_max", bounds.disk_space_max, "the used disk space", &Peaks::disk_bytes, &Peaks::disk_space_share, "");
  check("disk_load_max", bounds.disk_load_max, "the disk load", &Peaks::disk_bytes_per_second, &Peaks::disk_busy_share, "/s");
  check("network_load_max", bounds.network_load_max, "the network load", &Peaks::network_bytes_per_second,
        &Peaks::network_busy_share, "/s");
  check("producer_ids_max", bounds.producer_ids_max, "the producer id count", &Peaks::producer_ids, &Peaks::producer_ids, "");
}

}  // namespace squall::scenarios
