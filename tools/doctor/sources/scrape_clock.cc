#include "tools/doctor/sources/scrape_clock.h"

#include <algorithm>
#include <cmath>

#include "core/base/sort.h"
#include "tools/doctor/sources/exporter_names.h"

namespace squall::doctor {

ScrapeValues ScrapeClock::filled(double value) const { return ScrapeValues(times_ms.size(), value); }

ScrapeValues ScrapeClock::values_of(const Series& series) const {
  ScrapeValues values = filled();
  std::size_t i = 0;
  for (const Sample& sample : series.samples()) {
    while (i + 1 < times_ms.size() && times_ms[i + 1] - sample.time_ms <= sample.time_ms - times_ms[i]) ++i;
    if (std::isnan(values[i]) || sample.time_ms <= times_ms[i]) values[i] = sample.value;
  }
  return values;
}

ScrapeValues ScrapeClock::growth_at(ScrapeValues rates) const {
  for (std::size_t i = 0; i < rates.size(); ++i) rates[i] *= i == 0 ? 0 : Window{times_ms[i - 1], times_ms[i]}.seconds();
  return rates;
}

void ScrapeClock::store(SeriesSet& into, std::string_view name, const Settings& labels, const ScrapeValues& values) const {
  Series* series = nullptr;
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (std::isnan(values[i])) continue;
    if (series == nullptr) series = &series_with(into, name, labels);
    series->append(times_ms[i], values[i]);
  }
}

ScrapeValues growth_per_scrape(ScrapeValues counter) {
  double previous = 0;
  for (double& value : counter) {
    if (std::isnan(value)) continue;
    const double now = value;
    value = now >= previous ? now - previous : now;
    previous = now;
  }
  return counter;
}

ScrapeValues running_total(ScrapeValues growth) {
  double sum = 0;
  for (double& value : growth) {
    if (!std::isnan(value)) value = sum += value;
  }
  return growth;
}

void add_scrape_values(ScrapeValues& total, const ScrapeValues& values) {
  total.resize(values.size(), not_scraped);
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (!std::isnan(values[i])) total[i] = std::isnan(total[i]) ? values[i] : total[i] + values[i];
  }
}

TimeMs scrape_interval_ms(const Series& series) {
  const std::vector<Sample> samples = series.samples();
  std::vector<TimeMs> intervals;
  for (std::size_t i = 1; i < samples.size(); ++i) intervals.push_back(samples[i].time_ms - samples[i - 1].time_ms);
  std::ranges::sort(intervals);
  return intervals.empty() ? 60'000 : intervals[(intervals.size() - 1) / 2];
}

void fill_sample_gaps(std::vector<Sample>& samples, const std::vector<Sample>& duplicate, TimeMs interval_ms) {
  const TimeMs near_ms = interval_ms * 3 / 4;
  const std::size_t known = samples.size();
  std::size_t next = 0;
  for (const Sample& sample : duplicate) {
    while (next < known && samples[next].time_ms < sample.time_ms - near_ms) ++next;
    if (next == known || samples[next].time_ms > sample.time_ms + near_ms) samples.push_back(sample);
  }
  if (known > 0 && samples.size() > known) std::ranges::sort(samples, {}, &Sample::time_ms);
}

Series& series_with(SeriesSet& set, std::string_view name, const Settings& labels) {
  std::vector<Label> views;
  for (const auto& [key, value] : labels) views.push_back({key, value});
  return set.series(name, views);
}

std::string label_in(const Settings& labels, std::string_view name) {
  const auto found = labels.find(name);
  return found == labels.end() ? std::string{} : found->second;
}

std::vector<ExporterTarget> exporter_targets(const SeriesSet& set) {
  std::map<Settings, ExporterTarget> by_labels;
  for (const std::string_view name : set.names()) {
    for (const Series* series : set.select(name)) {
      Settings own;
      Settings added;
      for (const StoredLabel& label : series->labels()) {
        if (label.name->starts_with(ignored_label_prefix)) continue;
        const bool is_own = label.name->starts_with(own_label_prefix);
        (is_own ? own : added).emplace(label.name->substr(is_own ? 1 : 0), *label.value);
      }
      ExporterTarget& target = by_labels[added];
      target.entries.push_back({name, std::move(own), series});
      if (target.pulse == nullptr || series->size() > target.pulse->size()) target.pulse = series;
    }
  }
  std::vector<ExporterTarget> targets;
  for (auto& [labels, target] : by_labels) targets.emplace_back(std::move(target)).labels = labels;
  stable_sort_by(targets, [](const ExporterTarget& one) { return one.pulse->size(); }, std::greater{});
  return targets;
}

MergedTargets::MergedTargets(std::span<const ExporterTarget* const> targets) {
  std::vector<Sample> scrapes;
  for (const ExporterTarget* target : targets) {
    fill_sample_gaps(scrapes, target->pulse->samples(), scrape_interval_ms(*targets.front()->pulse));
  }
  for (const Sample& scrape : scrapes) clock.times_ms.push_back(scrape.time_ms);
  for (const ExporterTarget* target : targets) {
    for (const ExporterTarget::Entry& entry : target->entries) {
      const ScrapeValues own = clock.values_of(*entry.series);
      ScrapeValues& merged = families[entry.name].try_emplace(entry.labels, own).first->second;
      for (std::size_t i = 0; i < own.size(); ++i) {
        if (std::isnan(merged[i])) merged[i] = own[i];
      }
    }
  }
}

const MergedTargets::Family& MergedTargets::family(std::string_view name) const {
  static const Family none;
  const auto found = families.find(name);
  return found == families.end() ? none : found->second;
}

ScrapeValues MergedTargets::values(std::string_view name, const Settings& labels) const {
  const Family& all = family(name);
  const auto found = all.find(labels);
  return found == all.end() ? clock.filled() : found->second;
}

}  // namespace squall::doctor
