#include "tools/doctor/sources/raw_metrics.h"

#include <cmath>

#include "tools/doctor/sources/exporter_names.h"
#include "tools/doctor/sources/jmx_names.h"
#include "tools/doctor/sources/sample_grid.h"

namespace squall::doctor {
namespace {

bool is_scrape_metric(std::string_view metric) { return metric == "up" || metric == "scrape_duration_seconds"; }
bool is_squall_metric(std::string_view metric) { return metric.starts_with("squall_") && !metric.ends_with("_created"); }

}  // namespace

void RawMetrics::merge(const RawMetrics& newer) {
  squall.merge(newer.squall);
  jmx.merge(newer.jmx);
  scrapes.merge(newer.scrapes);
  exporters.merge(newer.exporters);
  hosts.merge(newer.hosts);
}

void RawMetrics::drop_before(TimeMs time_ms) {
  for (SeriesSet* set : {&squall, &jmx, &scrapes, &exporters, &hosts}) set->drop_before(time_ms);
}

bool is_wanted_metric(std::string_view metric) {
  return is_squall_metric(metric) || is_scrape_metric(metric) || is_cluster_exporter_metric(metric) || is_host_metric(metric) ||
         may_be_jmx_metric(metric);
}

std::optional<SampleSink::Handle> RawMetricsSink::open_series(SeriesName name) {
  // Federation or a collector has replaced these by its own.
  if (!name.label("exported_instance").empty() && is_host_metric(name.metric))
    name.set_label("__collector", name.label("instance"));
  for (const std::string_view renamed : {"exported_instance", "exported_job"}) {
    if (name.label(renamed).empty()) continue;
    name.set_label(renamed.substr(renamed.find('_') + 1), name.label(renamed));
    name.set_label(renamed, "");
  }
  SeriesSet* set = &into_.scrapes;
  if (is_squall_metric(name.metric)) {
    if (name.label("client") == doctor_client_id) return std::nullopt;
    set = &into_.squall;
    found_cluster_ = true;
  } else if (is_cluster_exporter_metric(name.metric)) {
    canonicalize_exporter_name(name);
    set = &into_.exporters;
    found_cluster_ = true;
  } else if (is_host_metric(name.metric)) {
    canonicalize_exporter_name(name);
    set = &into_.hosts;
    found_host_ = true;
  } else if (!is_scrape_metric(name.metric)) {
    const bool is_kafka = name.metric.starts_with("kafka_");
    if (!canonicalize_jmx_name(name)) return std::nullopt;
    set = &into_.jmx;
    found_cluster_ = found_cluster_ || is_kafka;
  }
  if (name.label("instance").empty()) name.set_label("instance", instance_);
  std::vector<Label> labels;
  labels.reserve(name.labels.size());
  for (const auto& [key, value] : name.labels) labels.push_back({key, value});
  series_.push_back(&set->series(name.metric, labels));
  may_repeat_.push_back(set == &into_.jmx && may_jmx_series_repeat(name.metric));
  return static_cast<Handle>(series_.size() - 1);
}

std::optional<std::string> RawMetricsSink::add_sample(Handle series, std::optional<TimeMs> time_ms, double value) {
  if (has_timestamps_.value_or(time_ms.has_value()) != time_ms.has_value()) {
    return "either all samples or none must have a timestamp";
  }
  has_timestamps_ = time_ms.has_value();
  Series& target = *series_[series];
  const TimeMs at_ms = time_ms.value_or(time_ms_);
  if (!std::isfinite(value) || target.append(at_ms, value) || target.empty() || may_repeat_[series]) return std::nullopt;
  if (!time_ms) return "the series appears twice; several scrapes need timestamps, and several nodes need an `instance` label";
  if (at_ms < target.last().time_ms) return "the sample is older than the previous one of its series; sort the samples by time";
  if (value == target.last().value) return std::nullopt;
  return "the series has another value at the same time; several nodes need an `instance` label";
}

void copy_series(const Series& from, SeriesSet& into, std::string_view name, std::string_view instance) {
  Series& target = series_like(from, into, name, instance);
  for (const Sample& sample : from.samples()) target.append(sample.time_ms, sample.value);
}

}  // namespace squall::doctor
