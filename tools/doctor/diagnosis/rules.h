// The rules of the diagnosis, one per cause. Each looks at one thing only; ranking.h decides which explains which.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/doctor/diagnosis/cluster_view.h"
#include "tools/doctor/model/report.h"

namespace squall::doctor {

struct Candidate {
  Finding finding;         // without its cause, which comes from the table of causes
  double strength = 0;     // orders the candidates of one cause
  const NodeView* node{};  // the node that it concerns, if there is one
  std::vector<std::string_view> topics{};
  bool is_node_fault = false;  // its cause is usually a mere risk, but this one has put its node out of service
  bool is_risk = false;        // it harms nobody yet, so it explains nothing and is listed last
  bool needs_symptom = false;  // it is over, and matters only if it explains a symptom
};
using Candidates = std::vector<Candidate>;

// Single nodes
[[nodiscard]] Candidates find_slow_disks(const ClusterView& view);
[[nodiscard]] Candidates find_full_disks(const ClusterView& view);
[[nodiscard]] Candidates find_pauses(const ClusterView& view);
[[nodiscard]] Candidates find_cpu_saturation(const ClusterView& view);
[[nodiscard]] Candidates find_network_saturation(const ClusterView& view);
// Membership and the controller
[[nodiscard]] Candidates find_down_brokers(const ClusterView& view);
[[nodiscard]] Candidates find_network_partitions(const ClusterView& view);
[[nodiscard]] Candidates find_controller_flapping(const ClusterView& view);
// replica_rules.cc and reassignment_rules.cc
[[nodiscard]] Candidates find_isr_churn(const ClusterView& view);
[[nodiscard]] Candidates find_offline_partitions(const ClusterView& view);
[[nodiscard]] Candidates find_under_replication(const ClusterView& view);
[[nodiscard]] Candidates find_starving_reassignments(const ClusterView& view);
// remote_copy_rules.cc
[[nodiscard]] Candidates find_remote_read_errors(const ClusterView& view);
[[nodiscard]] Candidates find_upload_lag(const ClusterView& view);
[[nodiscard]] Candidates find_link_lag(const ClusterView& view);
// Whether a link keeps the topic read-only.
[[nodiscard]] bool is_mirror_topic(const ClusterView& view, std::string_view topic);
// layout_rules.cc
[[nodiscard]] Candidates find_leader_skew(const ClusterView& view);
[[nodiscard]] Candidates find_over_partitioning(const ClusterView& view);
[[nodiscard]] Candidates find_risky_durability(const ClusterView& view);

}  // namespace squall::doctor
