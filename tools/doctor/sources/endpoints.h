// Scrapes the metrics endpoints of nodes, as Prometheus would. No endpoint waits for a slower one, except that the slow ones
// are scraped together, so that their samples can be compared.
#pragma once

#include <chrono>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tools/doctor/sources/combine_sources.h"
#include "tools/doctor/sources/observe.h"
#include "tools/doctor/sources/raw_metrics.h"

namespace squall::doctor {

enum class SamplingGoal : std::uint8_t {
  first_success,  // after one interval, one response with metrics of the cluster is enough
  duration,       // also the responses to the requests that are in flight at its end
  trend,          // also four samples of each slow endpoint, for up to five more minutes
};

// One thread at a time may use it.
class EndpointScraper {
 public:
  // Uses `metrics_endpoints`, `endpoint_access`, `interval` and `timeout` of the options. Contacts nothing.
  [[nodiscard]] static std::expected<EndpointScraper, std::string> create(const SourceOptions& options);

  // Starts scrapes up to `end`, at least once, and blocks until the goal is met. Requests may stay in flight between calls.
  void scrape_until(std::chrono::steady_clock::time_point end, SamplingGoal goal);
  void drop_before(TimeMs time_ms);

  // With `is_last_call`, it moves the samples.
  [[nodiscard]] ScrapedSource samples(bool is_last_call);
  [[nodiscard]] std::vector<BlindSpot> blind_spots() const;
  // The URLs for a report, each with what was adapted for it.
  [[nodiscard]] std::vector<std::string> descriptions() const;

 private:
  using Clock = std::chrono::steady_clock;
  struct Endpoint;

  [[nodiscard]] const Endpoint& slowest() const;
  [[nodiscard]] bool lacks_trend() const;
  void start_scrapes(Clock::time_point tick, bool with_slow_ones);
  void finish_scrape(Endpoint& endpoint);

  std::vector<std::shared_ptr<Endpoint>> endpoints_;
  std::map<NodeId, std::string> named_instances_;
  HttpAccessOptions access_;
  Duration interval_{};
  Duration connect_timeout_{};
  bool scrapes_once_ = false;
  Clock::time_point next_tick_{};
  RawMetrics samples_;
};

}  // namespace squall::doctor
