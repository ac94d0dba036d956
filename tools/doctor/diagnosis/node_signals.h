// Signals of one node that several rules use, and the comparison of a node with its peers.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/doctor/diagnosis/cluster_view.h"
#include "tools/doctor/model/report.h"

namespace squall::doctor {

struct NodeComparison {
  const NodeView* node = nullptr;
  Signal signal{};
  double recent = unknown;
  double earlier = unknown;
  double peers = unknown;  // the median of the recent values of the other nodes with the same role

  // A traffic peak raises all peers alike, so they are the better reference.
  [[nodiscard]] double usual() const { return is_known(peers) ? peers : earlier; }
  [[nodiscard]] bool is_outlier(double factor, double floor) const { return recent >= floor && recent >= factor * usual(); }
  // Returns "`what` 80 ms, against 2 ms on its peers and 2.1 ms earlier."
  [[nodiscard]] Evidence evidence(std::string_view what, std::string metric, std::string (*format)(double)) const;
};

using Statistic = double (Signal::*)(Points) const;

// Returns one entry per node.
[[nodiscard]] std::vector<NodeComparison> compare_nodes(const ClusterView& view, Statistic statistic,
                                                        const std::function<Signal(const NodeView&)>& signal_of);

// The mean time of the node's Produce requests.
[[nodiscard]] Signal produce_seconds(const ClusterView& view, const NodeView& node);
// Empty unless Produce requests have become much slower on this node than earlier.
[[nodiscard]] std::optional<Evidence> slower_produce(const ClusterView& view, const NodeView& node);
// 1 where the active controller has fenced the broker, and 0 where it has not.
[[nodiscard]] Signal fenced_signal(const ClusterView& view, const NodeView& node);
// The share of a log directory's volume that is in use.
[[nodiscard]] Signal used_disk_share(const ClusterView& view, const NodeView& node, std::string_view directory);
// The latest value of one of the node's signals. For a node that is no longer scraped, the last one before that.
[[nodiscard]] double last_reported(const NodeView& node, const Signal& signal);
// Whether a log directory is offline, or so full that writes to it fail.
[[nodiscard]] bool has_unusable_disk(const ClusterView& view, const NodeView& node);
// Whether the node has started so recently that it may still be catching up.
[[nodiscard]] bool is_warming_up(const NodeView& node);

}  // namespace squall::doctor
