// A client of the query API of a Prometheus server.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "doctor/sources/http.h"
#include "doctor/sources/observe.h"
#include "doctor/sources/raw_metrics.h"

namespace squall {
class Json;
}

namespace squall::doctor {

class PrometheusClient {
 public:
  // Uses `prometheus`, `selector` and `timeout` of the options. Contacts nothing.
  [[nodiscard]] static std::expected<PrometheusClient, std::string> create(const SourceOptions& options);

  [[nodiscard]] std::string shown_url() const { return url_.shown(); }
  // Returns PromQL for the cluster's series of a metric: {__name__="METRIC",SELECTOR}.
  [[nodiscard]] std::string select(std::string_view metric) const;
  // Returns the names of the cluster's metrics in the window, of Squall and of Kafka.
  [[nodiscard]] std::expected<std::vector<std::string>, std::string> metric_names(Window window) const;
  // Evaluates PromQL at each step, and stores the resulting series in `into` under `name`.
  [[nodiscard]] std::expected<void, std::string> query_range(std::string_view expression, Window window, TimeMs step_ms,
                                                             SeriesSet& into, std::string_view name) const;
  // Reads all metrics that the doctor uses: every sample of a window of up to an hour, otherwise 240 samples per series.
  [[nodiscard]] std::expected<std::vector<BlindSpot>, std::string> read_cluster(Window window, RawMetrics& into) const;

 private:
  struct Failure {
    std::string message;
    bool too_large = false;
  };
  struct Query {
    std::string expression;
    Window window;
    TimeMs step_ms = 0;  // 0: the expression is a selector, and its samples are returned as they were scraped
  };

  PrometheusClient() = default;
  [[nodiscard]] std::expected<Json, Failure> get(std::string_view request) const;
  [[nodiscard]] std::expected<void, Failure> run(const Query& query, SampleSink& sink, std::vector<BlindSpot>& warnings) const;

  HttpUrl url_;
  std::string matchers_;
  HttpLimits limits_;
};

}  // namespace squall::doctor
