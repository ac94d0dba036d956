#include "broker/metrics/metrics_text.h"

#include <set>

#include "broker/metrics/metric_catalogue.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {
namespace {

// Each kind of node is recognised by a family that it always exports.
bool is_in_scope(const runtime::MetricPage& page, MetricScope scope) {
  switch (scope) {
    case MetricScope::all_nodes: return true;
    case MetricScope::kafka_nodes: return page.families().contains("squall_controller_active");
    case MetricScope::brokers: return page.families().contains("squall_broker_partitions");
    case MetricScope::quorum_members: return page.families().contains("squall_quorum_leader");
    case MetricScope::zookeeper_servers: return page.families().contains("squall_zookeeper_leader");
  }
  return false;
}

// A Counter is an integer, so one whose name ends in `_seconds_total` holds microseconds.
void append_samples(std::string& out, const runtime::Metrics& metrics, std::string_view name, const std::string& lines) {
  const auto counter = name.ends_with("_seconds_total") ? metrics.counters().find(name) : metrics.counters().end();
  if (counter == metrics.counters().end()) {
    out += lines;
    return;
  }
  runtime::MetricPage::Family seconds{name};
  seconds.add({}, Duration{std::chrono::microseconds{static_cast<std::int64_t>(counter->second.value)}});
  out += seconds.lines();
}

}  // namespace

std::string metrics_text(runtime::Metrics& metrics) {
  runtime::MetricPage page;
  metrics.collect(page);
  std::size_t bytes = std::size_t{32} << 10;  // for the comments
  for (const auto& [name, family] : page.families()) bytes += family.lines().size();
  std::string out;
  out.reserve(bytes);
  std::set<std::string_view> written;
  for (const MetricSection& section : metric_catalogue()) {
    const bool applies = is_in_scope(page, section.scope);
    for (const MetricFamily& family : section.families) {
      const auto found = page.families().find(family.name);
      const bool has_samples = found != page.families().end() && !found->second.lines().empty();
      if (!has_samples && !(applies && family.type == MetricType::counter && family.labels.empty())) continue;
      out.append("# HELP ").append(family.name).append(" ").append(family.help).append("\n");
      out.append("# TYPE ").append(family.name).append(" ").append(to_string(family.type)).append("\n");
      if (has_samples) {
        append_samples(out, metrics, family.name, found->second.lines());
      } else {
        out.append(family.name).append(" 0\n");
      }
      written.insert(family.name);
    }
  }
  for (const auto& [name, family] : page.families()) {
    if (!written.contains(name)) out += family.lines();  // not in the catalogue, and so untyped
  }
  return out;
}

}  // namespace squall::broker
