#include "sim/verdict/impact/latency_recorder.h"

#include <bit>
#include <utility>

namespace squall::scenarios {
namespace {

constexpr std::size_t buckets_per_octave = 128;

std::size_t latency_bucket(Duration latency) {
  const auto ns = static_cast<std::uint64_t>(std::max<std::int64_t>(0, latency.count()));
  const auto shift = static_cast<std::size_t>(std::bit_width(ns / (2 * buckets_per_octave)));
  return shift * buckets_per_octave + (ns >> shift);
}

Duration middle_of_latency_bucket(std::size_t bucket) {
  const std::size_t shift = std::max<std::size_t>(bucket / buckets_per_octave, 1) - 1;
  return Duration{static_cast<std::int64_t>(((2 * (bucket - shift * buckets_per_octave) + 1) << shift) / 2)};
}

}  // namespace

void LatencyRecorder::start_histogram() {
  if (!buckets_.empty()) return;
  buckets_.resize(latency_bucket(Duration::max()) + 1);
  for (const Duration sample : std::exchange(samples_, {})) ++buckets_[latency_bucket(sample)];
}

void LatencyRecorder::add_to_histogram(Duration latency) {
  start_histogram();
  ++buckets_[latency_bucket(latency)];
}

void LatencyRecorder::merge(const LatencyRecorder& other) {
  count_ += other.count_;
  max_ = std::max(max_, other.max_);
  if (count_ <= exact_samples_max) {
    samples_.insert(samples_.end(), other.samples_.begin(), other.samples_.end());
    return;
  }
  start_histogram();
  for (const Duration sample : other.samples_) add_to_histogram(sample);
  for (std::size_t bucket = 0; bucket < other.buckets_.size(); ++bucket) buckets_[bucket] += other.buckets_[bucket];
}

LatencySummary LatencyRecorder::summary() const {
  if (buckets_.empty()) return summarize(samples_);
  const auto percentile = [this](std::int64_t percent) {
    std::size_t bucket = 0;
    for (std::int64_t rank = (count_ * percent + 99) / 100; rank > buckets_.at(bucket); ++bucket) rank -= buckets_[bucket];
    return std::min(max_, middle_of_latency_bucket(bucket));
  };
  return {.count = count_, .p50 = percentile(50), .p99 = percentile(99), .max = max_};
}

}  // namespace squall::scenarios
