// The limits and results of one measured round.
#pragma once

#include <array>
#include <cstdint>
#include <ctime>

namespace squall::kafka_load {

[[nodiscard]] std::int64_t now_ns(clockid_t clock = CLOCK_MONOTONIC);

// Latencies in buckets that are at most 1/64 of their value wide.
class Histogram {
 public:
  void add(std::int64_t latency_ns);
  // Prints a JSON array of [the bucket's upper bound in ns, count], without empty buckets.
  void print_buckets() const;
  [[nodiscard]] double quantile_us(double quantile) const;

 private:
  std::array<std::int64_t, 4096> counts_{};
  std::int64_t total_ = 0;
};

// A round sends until it reaches a limit, and ends when every request has its response.
struct Round {
  std::int64_t deadline_ns = 0;
  std::int64_t bytes_max = 0;

  std::int64_t started_ns = now_ns();
  std::int64_t started_cpu_ns = now_ns(CLOCK_PROCESS_CPUTIME_ID);
  std::int64_t time_ns = started_ns;  // updated by the event loop
  std::int64_t outstanding = 0;       // requests that are due or in flight

  std::int64_t requests = 0;
  std::int64_t records = 0;
  std::int64_t bytes = 0;          // of whole batches, as stored
  std::int64_t blocked_sends = 0;  // times that a socket's send buffer was full
  Histogram latency{};

  [[nodiscard]] bool is_sending() const { return time_ns < deadline_ns && bytes < bytes_max; }
  void complete_request(std::int64_t since_ns);
  // Prints a line of JSON.
  void print(bool with_buckets) const;
};

}  // namespace squall::kafka_load
