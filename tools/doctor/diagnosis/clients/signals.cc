#include "tools/doctor/diagnosis/clients/signals.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/model/units.h"

namespace squall::doctor {

Points closing_points(const Timeline& time) {
  return time.last(std::max(3 * time.step_seconds(), std::min(90.0, time.seconds(time.recent()))));
}

NodeComparison sustained_rate(const Timeline& time, Signal rate) {
  const double most = time.recent().size() >= 5 ? rate.median(time.recent()) : unknown;
  const Points closing = closing_points(time);
  const double recent = std::fmax(most, rate.count_at_least(0, closing) >= 2 ? rate.min(closing) : unknown);
  const double earlier = rate.median(time.earlier());
  return {.signal = std::move(rate), .recent = recent, .earlier = earlier};
}

std::map<std::string_view, Signal> write_rates_by_topic(const ClusterView& view) {
  std::map<std::string_view, Signal> rates;
  for (const auto& [key, partition] : view.partitions) {
    if (is_internal_topic(key.first)) continue;
    const auto [entry, is_new] = rates.try_emplace(key.first, partition.records_per_second);
    if (!is_new) entry->second.add(partition.records_per_second);
  }
  return rates;
}

bool has_restart_during(const ClusterView& view, Points points) {
  return std::ranges::any_of(view.nodes, [points](const NodeView& node) { return node.restarts.max(points) > 0; });
}

bool is_broker_client(std::string_view client) { return client.starts_with("broker-") && client.contains("-fetcher-"); }

void name_top_client(const Timeline& time, SeriesList counters, const char* metric, Points points, Finding& finding) {
  std::pair<double, std::string_view> top;
  double total = 0;
  for (const auto& [client, series] : by_label(counters, "client")) {
    const double count = is_broker_client(client) ? 0 : or_zero(time.growth(series).sum(points));
    total += count;
    if (client != "(other)") top = std::max(top, {count, client});
  }
  const auto [count, client] = top;
  if (count == 0) return;
  finding.evidence.push_back({.text = fmt::format("Client {} has the largest share, {}.", client, percent_text(count / total)),
                              .metric = metric,
                              .value = count,
                              .reference = total});
  if (count >= 0.7 * total) finding.subject = fmt::format("client:{}", client);
}

std::string quota_advice(const ClusterView& view, std::string_view quota) {
  return view.has_quotas() ? fmt::format(" A {} quota (`kafka-configs.sh --alter`) protects the other clients.", quota) : "";
}

}  // namespace squall::doctor
