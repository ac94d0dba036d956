// Whether nodes run and respond, and whether a stop looks planned.
#pragma once

#include <vector>

#include "tools/doctor/diagnosis/cluster_view.h"
#include "tools/doctor/model/report.h"

namespace squall::doctor {

// A planned restart ends within this time, and so does the catching up after it.
inline constexpr double planned_restart_seconds = 145;

// Requests from one node that another does not answer.
struct BrokenLink {
  const NodeView* from = nullptr;
  const NodeView* to = nullptr;
  double seconds = 0;  // of the recent time
  double waited = 0;   // seconds since the last response
  Signal broken{};     // 1 where it was
};

[[nodiscard]] std::vector<BrokenLink> broken_links(const ClusterView& view);
[[nodiscard]] Evidence link_evidence(const ClusterView& view, const BrokenLink& link);

[[nodiscard]] inline bool is_scraped(const NodeView& node) { return node.scraped.values.back() == 1; }
// The points since the last successful scrape; all if there was none.
[[nodiscard]] Points unscraped_points(const NodeView& node);
// Whether one process has answered all scrapes of the last `seconds`, or of a shorter window.
[[nodiscard]] bool has_run_for(const ClusterView& view, const NodeView& node, double seconds);
// Restarts, plus one if the node has stopped and not returned.
[[nodiscard]] double stop_count(const NodeView& node, Points points);
// Evidence that the node stopped within `points` without a controlled shutdown.
[[nodiscard]] std::optional<Evidence> crash_evidence(const ClusterView& view, const NodeView& node, Points points);
// Whether the node has stopped, and nothing tells that from a planned restart yet.
[[nodiscard]] bool is_down_for_restart(const ClusterView& view, const NodeView& node);
// Whether some broker is down for a restart, or is catching up after one.
[[nodiscard]] bool has_broker_in_restart(const ClusterView& view);

// 1 where the controller lists the broker as fenced, or lists only others, as it does in ZooKeeper mode.
[[nodiscard]] Signal fenced_or_unlisted(const ClusterView& view, const NodeView& node);
[[nodiscard]] std::size_t replicas_outside_isr(const ClusterInfo& cluster, NodeId id);
void add_membership_evidence(const ClusterView& view, const NodeView& node, std::vector<Evidence>& evidence);
// Whether the records of some topic have stopped on the partitions that this node leads, and go on elsewhere.
[[nodiscard]] bool is_only_stalled_leader(const ClusterView& view, const NodeView& node);

}  // namespace squall::doctor
