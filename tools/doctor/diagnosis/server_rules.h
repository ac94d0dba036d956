// Rules for hosts, the network, the control plane and the copying of replicas, and the metrics that they lack.
#pragma once

#include <string_view>

#include "tools/doctor/diagnosis/rules.h"

namespace squall::doctor {

[[nodiscard]] Candidates find_restart_loops(const ClusterView& view);
[[nodiscard]] Candidates find_memory_pressure(const ClusterView& view);
[[nodiscard]] Candidates find_clock_skew(const ClusterView& view);
[[nodiscard]] Candidates find_slow_networks(const ClusterView& view);
[[nodiscard]] Candidates find_missing_controller(const ClusterView& view);
[[nodiscard]] Candidates find_slow_controllers(const ClusterView& view);
[[nodiscard]] Candidates find_stale_metadata(const ClusterView& view);
[[nodiscard]] Candidates find_expired_zookeeper_sessions(const ClusterView& view);
[[nodiscard]] Candidates find_stuck_reassignments(const ClusterView& view);
[[nodiscard]] Candidates find_replica_rebuilds(const ClusterView& view);
[[nodiscard]] Candidates find_strict_min_isr(const ClusterView& view);

[[nodiscard]] std::string_view needs_start_times(const ClusterView& view);
[[nodiscard]] std::string_view needs_heap_size(const ClusterView& view);
[[nodiscard]] std::string_view needs_clock_offset(const ClusterView& view);
[[nodiscard]] std::string_view needs_transit_times(const ClusterView& view);
[[nodiscard]] std::string_view needs_metadata_offsets(const ClusterView& view);
[[nodiscard]] std::string_view needs_session_expirations(const ClusterView& view);
[[nodiscard]] std::string_view needs_replication_bytes(const ClusterView& view);

}  // namespace squall::doctor
