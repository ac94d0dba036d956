#include "tools/squall/doctor/prometheus_history.h"

#include <fmt/format.h>

#include <algorithm>

#include "doctor/sources/jmx_names.h"
#include "doctor/sources/prometheus.h"

namespace squall::tools {
namespace {

struct ExportedMetric {
  std::string name;
  std::string matchers;
};

// Returns the exported metrics whose sum is one of Squall's. Of Kafka's, only the traffic meters are used.
std::vector<ExportedMetric> exported_as(std::string_view metric, const std::vector<std::string>& names) {
  if (std::ranges::count(names, metric) > 0) return {{std::string{metric}, ""}};
  std::vector<ExportedMetric> found;
  for (const doctor::JmxRule& rule : doctor::jmx_rules()) {
    constexpr std::string_view type = "kafka.server.brokertopicmetrics.";
    if (rule.target != metric || !rule.source.starts_with(type)) continue;
    const std::string_view meter = rule.source.substr(type.size());
    const auto name = std::ranges::find_if(names, [&](const std::string& one) {
      doctor::SeriesName series{one, {{"name", std::string{meter}}}};
      return doctor::canonicalize_jmx_name(series) && series.metric == rule.source;
    });
    if (name == names.end()) continue;
    // An exporter without rules names the meter in a label.
    found.push_back({*name, fmt::format(R"(name=~"(?i)|{}(persec)?",topic{}"",)", meter,
                                        rule.scope == doctor::JmxScope::per_topic ? "!=" : "=")});
  }
  return found;
}

}  // namespace

std::expected<doctor::Signals, std::string> prometheus_history(const doctor::SourceOptions& options,
                                                               const doctor::ClusterInfo& cluster,
                                                               const doctor::Signals& current, doctor::TimeMs end_ms) {
  constexpr auto step_ms = static_cast<doctor::TimeMs>(doctor::history_step_seconds) * 1'000;
  const auto client = doctor::PrometheusClient::create(options);
  if (!client) return std::unexpected{client.error()};
  const auto names = client->metric_names({std::max<doctor::TimeMs>(0, end_ms - step_ms), end_ms});
  if (!names) return std::unexpected{names.error()};
  const auto select = [&](std::string_view metric, std::string_view matchers) {
    std::vector<std::string> selectors;
    for (const ExportedMetric& one : exported_as(metric, *names)) {
      selectors.push_back(fmt::format("{{{}{}{}", matchers, one.matchers, client->select(one.name).substr(1)));
    }
    return selectors;
  };
  const doctor::Window window{end_ms - static_cast<doctor::TimeMs>(doctor::history_seconds_max) * 1'000, end_ms};
  doctor::Signals history;
  for (const auto& [key, points] : current) {
    const std::string query = doctor::signal_query(key, cluster, select);
    if (query.empty()) continue;
    doctor::SeriesSet result;
    if (const auto done = client->query_range(query, window, step_ms, result, key.name); !done)
      return std::unexpected{done.error()};
    for (const doctor::Series* series : result.select(key.name)) {
      for (const doctor::Sample& sample : series->samples()) {
        history[key].push_back({static_cast<double>(sample.time_ms) / 1'000, sample.value});
      }
    }
  }
  return history;
}

}  // namespace squall::tools
