#include "doctor/sources/raw_metrics.h"

#include <cmath>
#include <set>

#include "doctor/sources/jmx_names.h"

namespace squall::doctor {
namespace {

bool is_scrape_metric(std::string_view metric) { return metric == "up" || metric == "scrape_duration_seconds"; }
bool is_squall_metric(std::string_view metric) { return metric.starts_with("squall_") && !metric.ends_with("_created"); }

}  // namespace

void RawMetrics::merge(const RawMetrics& newer) {
  squall.merge(newer.squall);
  jmx.merge(newer.jmx);
  scrapes.merge(newer.scrapes);
}

void RawMetrics::drop_before(TimeMs time_ms) {
  for (SeriesSet* set : {&squall, &jmx, &scrapes}) set->drop_before(time_ms);
}

bool is_wanted_metric(std::string_view metric) {
  return is_squall_metric(metric) || is_scrape_metric(metric) || may_be_jmx_metric(metric);
}

std::optional<SampleSink::Handle> RawMetricsSink::open_series(SeriesName name) {
  SeriesSet* set = &into_.scrapes;
  if (is_squall_metric(name.metric)) {
    if (name.label("client") == doctor_client_id) return std::nullopt;
    set = &into_.squall;
    found_cluster_ = true;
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
  return static_cast<Handle>(series_.size() - 1);
}

std::optional<std::string> RawMetricsSink::add_sample(Handle series, std::optional<TimeMs> time_ms, double value) {
  if (has_timestamps_.value_or(time_ms.has_value()) != time_ms.has_value()) {
    return "either all samples or none must have a timestamp";
  }
  has_timestamps_ = time_ms.has_value();
  Series& target = *series_[series];
  const TimeMs at_ms = time_ms.value_or(time_ms_);
  if (!std::isfinite(value) || target.append(at_ms, value) || target.empty()) return std::nullopt;
  if (!time_ms) return "the series appears twice; several scrapes need timestamps, and several nodes need an `instance` label";
  if (at_ms < target.last().time_ms) return "the sample is older than the previous one of its series; sort the samples by time";
  if (value == target.last().value) return std::nullopt;
  return "the series has another value at the same time; several nodes need an `instance` label";
}

void copy_series(const Series& from, SeriesSet& into, std::string_view name, std::string_view instance) {
  std::vector<Label> labels;
  for (const StoredLabel& label : from.labels()) {
    labels.push_back({*label.name, *label.name == "instance" && !instance.empty() ? instance : std::string_view{*label.value}});
  }
  Series& target = into.series(name, labels);
  for (const Sample& sample : from.samples()) target.append(sample.time_ms, sample.value);
}

void add_scrapes_of_cluster(const SeriesSet& scrapes, SeriesSet& metrics) {
  std::set<std::pair<std::string_view, std::string_view>> targets;
  for (const std::string_view name : metrics.names()) {
    for (const Series* series : metrics.select(name)) targets.emplace(series->label("job"), series->label("instance"));
  }
  std::set<std::string_view> jobs;
  std::set<std::string_view> instances_without_job;
  for (const auto& [job, instance] : targets) {
    jobs.insert(job);
    if (job.empty()) instances_without_job.insert(instance);
  }
  for (const std::string_view name : scrapes.names()) {
    for (const Series* series : scrapes.select(name)) {
      const std::string_view job = series->label("job");
      if (job.empty() || jobs.contains(job) || instances_without_job.contains(series->label("instance"))) {
        copy_series(*series, metrics, name);
      }
    }
  }
}

}  // namespace squall::doctor
