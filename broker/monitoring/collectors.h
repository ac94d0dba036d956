// The gauges that a scrape computes from the state of the subsystems. See runtime::Metrics::Collector for the rules.
#pragma once

#include <cstddef>
#include <string_view>

#include "broker/control/managed_control_plane.h"
#include "broker/control/quorum_member.h"
#include "broker/groups/group_service.h"
#include "broker/metrics/broker_metrics.h"
#include "broker/transactions/transaction_service.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {

class LagMonitor;

// All of them outlive the monitor.
struct MonitoredNode {
  runtime::World& world;
  const BrokerConfig& config;
  const NodeStatus& status;
  const NodeIdentity& identity;
  const AppliedMetadata& applied;
  const NodeStorage& storage;
  const LocalPartitions& partitions;
  const ManagedControlPlane& control;
  const QuorumMember& member;
  const GroupService& groups;
  const TransactionService& transactions;
  BrokerMetrics& metrics;
};

// Series beyond these limits are omitted, and counted in squall_metrics_omitted.
inline constexpr std::size_t exported_replicas_max = 20'000;
inline constexpr std::size_t exported_groups_max = 2'000;
inline constexpr std::size_t exported_offsets_max = 50'000;

inline void count_omitted(runtime::MetricPage& page, std::string_view kind, std::size_t count) {
  page.family("squall_metrics_omitted").add(runtime::Labels{}.with("kind", kind), count);
}

void collect_control_plane(const MonitoredNode& node, runtime::MetricPage& page);
void collect_partitions(const MonitoredNode& node, runtime::MetricPage& page);
void collect_groups(const MonitoredNode& node, LagMonitor& lag, runtime::MetricPage& page);
// Costs O(replicas + groups + topics).
[[nodiscard]] runtime::Holdings count_holdings(const MonitoredNode& node);

}  // namespace squall::broker
