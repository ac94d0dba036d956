// Aligns the series of a scrape target, so that they can be combined scrape by scrape.
#pragma once

#include <functional>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "tools/doctor/model/observation.h"

namespace squall::doctor {

using ScrapeValues = std::vector<double>;  // one for each scrape
inline constexpr double not_scraped = std::numeric_limits<double>::quiet_NaN();

struct ScrapeClock {
  std::vector<TimeMs> times_ms;  // ascending; not empty if a series is read

  [[nodiscard]] ScrapeValues filled(double value = not_scraped) const;
  // Moves each sample to the nearest scrape.
  [[nodiscard]] ScrapeValues values_of(const Series& series) const;
  // Returns the growth per scrape of a quantity with these rates per second.
  [[nodiscard]] ScrapeValues growth_at(ScrapeValues rates) const;
  // Creates no series if there is no value.
  void store(SeriesSet& into, std::string_view name, const Settings& labels, const ScrapeValues& values) const;
};

// The first sample counts as growth from zero, and a decrease is a reset.
[[nodiscard]] ScrapeValues growth_per_scrape(ScrapeValues counter);
[[nodiscard]] ScrapeValues running_total(ScrapeValues growth);
// An empty `total` gets the size of `values`.
void add_scrape_values(ScrapeValues& total, const ScrapeValues& values);

// The median time between samples; a minute if there is only one.
[[nodiscard]] TimeMs scrape_interval_ms(const Series& series);
// Adds the samples of a duplicate scrape where `samples` has none for most of an interval.
void fill_sample_gaps(std::vector<Sample>& samples, const std::vector<Sample>& duplicate, TimeMs interval_ms);
Series& series_with(SeriesSet& set, std::string_view name, const Settings& labels);
// Returns "" if there is no such label.
[[nodiscard]] std::string label_in(const Settings& labels, std::string_view name);

// The series of one target of an exporter.
struct ExporterTarget {
  struct Entry {
    std::string_view name;
    Settings labels;  // only the exporter's own
    const Series* series = nullptr;
  };
  Settings labels;  // those that the scraper added
  std::vector<Entry> entries;
  const Series* pulse = nullptr;  // the longest series
};

// `set` was filled through exporter_names.h. The targets with the most scrapes come first.
[[nodiscard]] std::vector<ExporterTarget> exporter_targets(const SeriesSet& set);

// Targets that export the same thing, as one. Each value comes from the first target that has it.
struct MergedTargets {
  using Family = std::map<Settings, ScrapeValues>;

  explicit MergedTargets(std::span<const ExporterTarget* const> targets);
  [[nodiscard]] const Family& family(std::string_view name) const;
  [[nodiscard]] ScrapeValues values(std::string_view name, const Settings& labels = {}) const;

  ScrapeClock clock;
  std::map<std::string_view, Family> families;
};

}  // namespace squall::doctor
