// Scrapes the metrics endpoints of nodes, as Prometheus would.
#pragma once

#include <expected>
#include <map>
#include <string>
#include <vector>

#include "doctor/sources/failure_log.h"
#include "doctor/sources/http.h"
#include "doctor/sources/observe.h"
#include "doctor/sources/raw_metrics.h"

namespace squall::doctor {

class EndpointScraper {
 public:
  // Uses `metrics_endpoints` and `timeout` of the options.
  [[nodiscard]] static std::expected<EndpointScraper, std::string> create(const SourceOptions& options);

  // Scrapes all endpoints at once, and blocks for at most the timeout.
  [[nodiscard]] std::vector<SampleFailure> scrape(TimeMs now_ms, RawMetrics& into) const;

  [[nodiscard]] const std::vector<HttpUrl>& urls() const { return urls_; }
  // The instances whose node id the user gave.
  [[nodiscard]] const std::map<NodeId, std::string>& named_instances() const { return named_instances_; }

 private:
  std::vector<HttpUrl> urls_;
  std::vector<std::string> instances_;  // of `urls_`
  std::map<NodeId, std::string> named_instances_;
  HttpLimits limits_;
};

}  // namespace squall::doctor
