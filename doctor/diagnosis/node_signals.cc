#include "doctor/diagnosis/node_signals.h"

#include <fmt/core.h>

#include "doctor/model/units.h"

namespace squall::doctor {

Evidence NodeComparison::evidence(std::string_view what, std::string metric, std::string (*format)(double)) const {
  std::string text = fmt::format("{} {}", what, format(recent));
  if (is_known(peers)) text += fmt::format(", against {} on its peers", format(peers));
  if (is_known(earlier)) text += fmt::format("{} {} earlier", is_known(peers) ? " and" : ", against", format(earlier));
  return {.text = text + ".", .metric = std::move(metric), .value = recent, .reference = if_known(usual())};
}

std::vector<NodeComparison> compare_nodes(const ClusterView& view, Statistic statistic,
                                          const std::function<Signal(const NodeView&)>& signal_of) {
  std::vector<NodeComparison> all;
  for (const NodeView& node : view.nodes) {
    NodeComparison one{.node = &node, .signal = signal_of(node)};
    one.recent = (one.signal.*statistic)(view.time.recent());
    one.earlier = (one.signal.*statistic)(view.time.earlier());
    all.push_back(std::move(one));
  }
  for (NodeComparison& one : all) {
    std::vector<double> others;
    for (const NodeComparison& other : all) {
      if (&other != &one && other.node->info->is_broker == one.node->info->is_broker) others.push_back(other.recent);
    }
    one.peers = median_of(std::move(others));
  }
  return all;
}

Signal produce_seconds(const ClusterView& view, const NodeView& node) {
  return view.mean_seconds(node, "squall_broker_request_seconds", {{"api", "Produce"}});
}

std::optional<Evidence> slower_produce(const ClusterView& view, const NodeView& node) {
  const Signal seconds = produce_seconds(view, node);
  const NodeComparison produce{
      .node = &node, .recent = seconds.median(view.time.recent()), .earlier = seconds.median(view.time.earlier())};
  if (!produce.is_outlier(3, 0.005)) return std::nullopt;
  return produce.evidence(fmt::format("Produce requests to {} take", node.name()), "squall_broker_request_seconds",
                          duration_text);
}

Signal fenced_signal(const ClusterView& view, const NodeView& node) {
  return view.time.max(view.metrics.select("squall_controller_broker_fenced", {{"broker", std::to_string(node.id.value())}}));
}

bool is_warming_up(const NodeView& node) { return node.uptime_seconds < 30; }

}  // namespace squall::doctor
