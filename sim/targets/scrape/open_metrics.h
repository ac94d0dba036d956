// Collects the scrapes of a run, and writes them as one OpenMetrics exposition with timestamps.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

struct ScrapeResult {
  std::optional<std::string> page;  // in Prometheus' text format, without timestamps; empty if the scrape failed
  Duration took{};
};

// OpenMetrics groups samples by family, then by label set, then by time. All of them therefore stay in memory until the end.
class OpenMetricsWriter {
 public:
  static constexpr std::size_t default_bytes_max = std::size_t{1} << 30U;

  explicit OpenMetricsWriter(std::size_t bytes_max = default_bytes_max) : bytes_max_{bytes_max} {}

  // Adds the page's samples, `up` and `scrape_duration_seconds`, with the labels `instance` and `job`. The scrapes of an
  // instance must be added in time order. `instance` needs no escaping. Does nothing once the writer is full.
  void add_scrape(std::string_view instance, WallTime started, const ScrapeResult& result);
  // Whether a scrape was left out because of the size limit.
  [[nodiscard]] bool overflowed() const { return overflowed_; }
  [[nodiscard]] std::string text() const;

 private:
  struct Family {
    std::string type = "unknown";
    std::string help;
    std::vector<std::string> samples;  // the lines of each label set; a histogram's buckets share one
    std::unordered_map<std::string, std::size_t> index_of_labels;
  };

  void add_page(std::string_view page, std::string_view target_labels, std::string_view timestamp);
  void add_sample(Family& family, std::string_view line, std::string_view target_labels, std::string_view timestamp);
  Family& family_named(std::string_view name);

  std::map<std::string, Family, std::less<>> families_;  // by their names in Prometheus' format
  std::string label_key_;                                // reused between samples
  std::size_t bytes_ = 0;
  std::size_t bytes_max_;
  bool overflowed_ = false;
};

}  // namespace squall::scenarios
