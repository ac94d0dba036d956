// The counters of one broker, looked up once. Names are Prometheus names.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "broker/metrics/traffic_metrics.h"
#include "core/runtime/metrics.h"

namespace squall::broker {

// The value of an `api` label: an API key, or one of the three after the keys.
using ApiSlot = std::size_t;
inline constexpr ApiSlot other_api_slot = 96;
inline constexpr ApiSlot consumer_fetch_slot = 97;
inline constexpr ApiSlot follower_fetch_slot = 98;
inline constexpr std::size_t api_slot_count = 99;

[[nodiscard]] inline ApiSlot api_slot_of(std::int16_t key) {
  return key >= 0 && static_cast<ApiSlot>(key) < other_api_slot ? static_cast<ApiSlot>(key) : other_api_slot;
}
[[nodiscard]] std::string_view api_label(ApiSlot api);
[[nodiscard]] std::string_view error_label(std::int16_t code);

struct RequestHistograms {
  runtime::Histogram total, receive, queue, local, remote, response_queue, send;
};

struct BrokerMetrics {
  explicit BrokerMetrics(runtime::Metrics& metrics);

  // Gives an API a request counter of its own.
  void add_api(runtime::Metrics& metrics, std::int16_t key);
  // Of one API by key; keys that are not served share one counter.
  runtime::Counter& requests(std::int16_t key) { return *requests_[api_slot_of(key)]; }
  RequestHistograms& histograms(ApiSlot api) {
    if (histograms_[api] == nullptr) histograms_[api] = std::make_unique<RequestHistograms>();
    return *histograms_[api];
  }
  // `code` is not 0.
  void count_error(ApiSlot api, std::int16_t code);
  // Adds the series by API. A broker has those of Produce and Fetch before the first request.
  void collect(runtime::MetricPage& page, bool is_broker);

  runtime::Counter* errors;
  runtime::Counter* bytes_in;
  runtime::Counter* bytes_out;
  runtime::Counter* records_bytes_in;
  runtime::Counter* records_bytes_out;
  runtime::Counter* batches_in;
  runtime::Counter* replication_bytes_out;
  runtime::Counter* reassignment_bytes_out;
  runtime::Counter* rejected;
  runtime::Counter* accepted;
  runtime::Gauge* connections;
  runtime::Gauge* requests_waiting;
  runtime::Gauge* request_memory;
  runtime::Gauge* pipeline_memory;
  runtime::Counter* pipelined_requests;
  runtime::Counter* append_groups;
  TrafficMetrics traffic;

 private:
  std::array<runtime::Counter*, other_api_slot + 1> requests_{};
  std::array<std::unique_ptr<RequestHistograms>, api_slot_count> histograms_;
  std::map<std::pair<ApiSlot, std::int16_t>, std::uint64_t> errors_by_code_;
};

}  // namespace squall::broker
