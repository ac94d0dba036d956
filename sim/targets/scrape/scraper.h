// Scrapes the servers of a run as a Prometheus server does, for `squall run --metrics`.
//
// The scraper is driven by the runner's progress reports and sets no timers, so it cannot change a simulated run.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/runner/runner.h"
#include "sim/targets/scrape/open_metrics.h"

namespace squall::scenarios {

// The metrics endpoint of one server. It handles one request at a time, and no method waits for the server.
class ScrapeEndpoint {
 public:
  virtual ~ScrapeEndpoint() = default;

  // False before the server's first start: service discovery does not list it yet.
  [[nodiscard]] virtual bool is_discovered() const = 0;
  // Abandons the previous request.
  virtual void send_request() = 0;
  // Empty while the request is in flight.
  [[nodiscard]] virtual std::optional<ScrapeResult> take_result() = 0;
};

// The settings and the output of one run's scrapes.
struct MetricsRecording {
  // Runs report their progress this often.
  static constexpr Duration interval_min = std::chrono::milliseconds{100};

  Duration interval{};
  OpenMetricsWriter samples{};
};

// Scrapes from the start of the workloads to their end. The harness's own start and shutdown of the cluster are left out.
class Scraper {
 public:
  // `recording` must outlive the scraper.
  Scraper(MetricsRecording& recording, std::function<WallTime()> clock) : recording_{recording}, clock_{std::move(clock)} {}

  void add_endpoint(std::string instance, std::unique_ptr<ScrapeEndpoint> endpoint);
  // Call with every progress report.
  void advance(const Progress& progress);

 private:
  struct ScrapeTarget {
    std::string instance;
    std::unique_ptr<ScrapeEndpoint> endpoint;
    bool is_pending = false;
  };

  void collect_results(bool times_out);

  MetricsRecording& recording_;
  std::function<WallTime()> clock_;
  std::vector<ScrapeTarget> targets_;
  std::optional<Instant> next_round_;
  Instant round_start_;
  WallTime round_timestamp_;
  bool has_ended_ = false;
};

}  // namespace squall::scenarios
