// Reads one cluster from Prometheus or a compatible server.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "tools/doctor/sources/observe.h"
#include "tools/doctor/sources/prometheus_api.h"
#include "tools/doctor/sources/raw_metrics.h"

namespace squall::doctor {

class PrometheusClient {
 public:
  // Uses `prometheus`, `prometheus_access`, `selectors` and `timeout` of the options. Contacts nothing.
  [[nodiscard]] static std::expected<PrometheusClient, std::string> create(const SourceOptions& options);

  [[nodiscard]] std::string shown_url() const { return url_.shown(); }
  [[nodiscard]] PrometheusApi connect() const { return {url_, access_, timeout_}; }
  // At least one. Each is a list of label matchers that is empty or ends with a comma.
  [[nodiscard]] const std::vector<std::string>& selectors() const { return selectors_; }
  // Reads all metrics that the doctor uses: every sample of a window of up to an hour, otherwise at most 240 per series.
  [[nodiscard]] std::expected<std::vector<BlindSpot>, std::string> read_cluster(Window window, RawMetrics& into) const;

 private:
  PrometheusClient() = default;

  HttpUrl url_;
  HttpAccessOptions access_;
  Duration timeout_{};
  std::vector<std::string> selectors_;
};

}  // namespace squall::doctor
