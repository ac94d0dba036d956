// Samples as a source reads them, before Kafka's metrics are translated.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/doctor/model/observation.h"
#include "tools/doctor/sources/exposition.h"

namespace squall::doctor {

// The client.id of the doctor's own requests. Its series are left out of an observation.
inline constexpr std::string_view doctor_client_id = "squall-doctor";

struct RawMetrics {
  SeriesSet squall{};
  SeriesSet jmx{};        // under the names of jmx_names.h
  SeriesSet scrapes{};    // up and scrape_duration_seconds, possibly of unrelated targets too
  SeriesSet exporters{};  // of kafka_exporter and kminion, under the names of exporter_names.h
  SeriesSet hosts{};      // of node_exporter and the kubelet, likewise

  void merge(const RawMetrics& newer);
  void drop_before(TimeMs time_ms);
};

// Whether a metric of this name can have series that the doctor uses.
[[nodiscard]] bool is_wanted_metric(std::string_view metric);

// Stores the series that the doctor uses, and skips all others.
class RawMetricsSink final : public SampleSink {
 public:
  // `instance` and `time_ms` apply to samples that have none.
  RawMetricsSink(RawMetrics& into, std::string instance, TimeMs time_ms)
      : into_{into}, instance_{std::move(instance)}, time_ms_{time_ms} {}

  [[nodiscard]] std::optional<Handle> open_series(SeriesName name) override;
  [[nodiscard]] std::optional<std::string> add_sample(Handle series, std::optional<TimeMs> time_ms, double value) override;
  // Whether there was a series of Squall or Kafka.
  [[nodiscard]] bool found_cluster() const { return found_cluster_; }
  [[nodiscard]] bool found_host() const { return found_host_; }

 private:
  RawMetrics& into_;
  std::string instance_;
  TimeMs time_ms_;
  std::vector<Series*> series_;  // by handle
  std::optional<bool> has_timestamps_;
  bool found_cluster_ = false;
  bool found_host_ = false;
  // Exporter rules can give one series several names, or several series one name. The first sample wins.
  std::vector<bool> may_repeat_;  // by handle
};

// Appends the samples of `from` to the series `name` with the same labels, except for `instance` if that is not empty.
void copy_series(const Series& from, SeriesSet& into, std::string_view name, std::string_view instance = {});

}  // namespace squall::doctor
