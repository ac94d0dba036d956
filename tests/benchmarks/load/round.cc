#include "tests/benchmarks/load/round.h"

#include <algorithm>
#include <bit>
#include <cinttypes>
#include <cstdio>

namespace squall::kafka_load {
namespace {

// A bucket's index is 64 * shift + (latency >> shift), where the shift leaves seven significant bits.
std::int64_t upper_bound_ns(std::size_t bucket) {
  const std::size_t shift = std::max<std::size_t>(bucket / 64, 1) - 1;
  return static_cast<std::int64_t>((bucket - 64 * shift + 1) << shift);
}

}  // namespace

std::int64_t now_ns(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

void Histogram::add(std::int64_t latency_ns) {
  const auto value = static_cast<std::size_t>(latency_ns);
  const auto shift = static_cast<std::size_t>(std::max(57 - std::countl_zero(value), 0));
  ++counts_.at(64 * shift + (value >> shift));
  ++total_;
}

void Histogram::print_buckets() const {
  const char* separator = "";
  std::printf("[");
  for (std::size_t bucket = 0; bucket < counts_.size(); ++bucket) {
    if (counts_[bucket] == 0) continue;
    std::printf("%s[%" PRId64 ",%" PRId64 "]", separator, upper_bound_ns(bucket), counts_[bucket]);
    separator = ",";
  }
  std::printf("]");
}

double Histogram::quantile_us(double quantile) const {
  std::int64_t seen = 0;
  for (std::size_t bucket = 0; bucket < counts_.size() && total_ > 0; ++bucket) {
    seen += counts_[bucket];
    if (static_cast<double>(seen) >= quantile * static_cast<double>(total_))
      return static_cast<double>(upper_bound_ns(bucket)) / 1e3;
  }
  return 0;
}

void Round::complete_request(std::int64_t since_ns) {
  latency.add(now_ns() - since_ns);
  ++requests;
  --outstanding;
}

void Round::print(bool with_buckets) const {
  const double seconds = static_cast<double>(now_ns() - started_ns) / 1e9;
  const double cpu_seconds = static_cast<double>(now_ns(CLOCK_PROCESS_CPUTIME_ID) - started_cpu_ns) / 1e9;
  std::printf(R"({"seconds":%.6f,"requests":%)" PRId64 R"(,"records":%)" PRId64 R"(,"bytes":%)" PRId64, seconds, requests,
              records, bytes);
  std::printf(R"(,"blocked_sends":%)" PRId64 R"(,"generator_cpu_seconds":%.6f)", blocked_sends, cpu_seconds);
  std::printf(R"(,"p50_us":%.1f,"p99_us":%.1f,"p999_us":%.1f)", latency.quantile_us(0.5), latency.quantile_us(0.99),
              latency.quantile_us(0.999));
  if (with_buckets) {
    std::printf(R"(,"latency_ns":)");
    latency.print_buckets();
  }
  std::printf("}\n");
  std::fflush(stdout);
}

}  // namespace squall::kafka_load
