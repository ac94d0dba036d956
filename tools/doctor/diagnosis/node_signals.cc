#include "tools/doctor/diagnosis/node_signals.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/node_findings.h"
#include "tools/doctor/model/units.h"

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
  add_peer_levels(all);
  return all;
}

Signal produce_seconds(const ClusterView& view, const NodeView& node) {
  return view.mean_seconds(node, "squall_broker_request_seconds", {{"api", "Produce"}});
}

std::optional<Evidence> slower_produce(const ClusterView& view, const NodeView& node) {
  const Signal seconds = produce_seconds(view, node);
  const NodeComparison produce{
      .node = &node, .recent = current_level(view.time, seconds), .earlier = initial_level(view.time, seconds)};
  if (!produce.is_outlier(3, 0.005)) return std::nullopt;
  return produce.evidence(fmt::format("Produce requests to {} take", node.name()), "squall_broker_request_seconds",
                          duration_text);
}

Signal fenced_signal(const ClusterView& view, const NodeView& node) {
  return view.time.max(view.metrics.select("squall_controller_broker_fenced", {{"broker", std::to_string(node.id.value())}}));
}

Signal used_disk_share(const ClusterView& view, const NodeView& node, std::string_view directory) {
  const auto bytes = [&](const char* name) { return view.time.max(view.series_of(node, name, {{"dir", directory}})); };
  Signal share = bytes("squall_disk_free_bytes").divided_by(bytes("squall_disk_size_bytes"));
  for (double& value : share.values) value = 1 - value;
  return share;
}

double last_reported(const NodeView& node, const Signal& signal) {
  if (node.scraped.values.back() == 1) return signal.latest();
  const auto last = std::find_if(signal.values.rbegin(), signal.values.rend(), is_known);
  return last == signal.values.rend() ? unknown : *last;
}

bool has_unusable_disk(const ClusterView& view, const NodeView& node) {
  constexpr double exhausted_bytes_max = 16e6;
  if (last_reported(node, view.time.max(view.series_of(node, "squall_broker_log_directory_offline"))) == 1) return true;
  return std::ranges::any_of(view.series_of(node, "squall_disk_free_bytes"), [&](const Series* free) {
    if (!(last_reported(node, used_disk_share(view, node, free->label("dir"))) >= 0.99)) return false;
    // A broker exits when its disk fills, so its last sample still shows some space.
    return last_reported(node, view.time.level(*free)) < exhausted_bytes_max || node.info->is_alive == false;
  });
}

bool is_warming_up(const NodeView& node) { return node.uptime_seconds < 30; }

}  // namespace squall::doctor
