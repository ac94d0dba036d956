// How much of a quota a client has used. Pure, and in integers, so that every build decides alike.
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/time.h"

namespace squall::broker {

// Units per second: bytes, nanoseconds of request time, partitions or connections.
class QuotaRate {
 public:
  // Clamped to between a millionth of a unit and 10^12 units per second.
  explicit QuotaRate(double per_second);

  // How long `units` take at this rate; at most 20 days, which a throttle time on the wire can hold.
  [[nodiscard]] Duration time_for(std::int64_t units) const;
  [[nodiscard]] std::int64_t units_in(Duration time) const;
  [[nodiscard]] std::uint64_t millionths() const { return millionths_; }

 private:
  std::uint64_t millionths_;
};

// quota.window.num samples of quota.window.size.seconds each.
struct QuotaWindow {
  std::int64_t samples = 1;
  Duration sample{};

  [[nodiscard]] Duration whole() const { return sample * samples; }
  // A rate is never measured over less. This is the burst that an idle client may use at once.
  [[nodiscard]] Duration shortest() const { return samples > 1 ? sample * (samples - 1) : sample; }
};

// Usage in a window that slides by samples, as Kafka measures byte, request and connection rates.
class SampledUsage {
 public:
  void record(const QuotaWindow& window, Instant now, std::int64_t units);
  // How long the client must pause to bring the window, with `more` units added, down to `rate`. Zero if it is within it.
  [[nodiscard]] Duration excess(const QuotaWindow& window, Instant now, QuotaRate rate, std::int64_t more = 0);
  // A short history counts as the shortest window, so `excess` does not fall for this long.
  [[nodiscard]] Duration padding(const QuotaWindow& window, Instant now) const;
  [[nodiscard]] std::int64_t total(const QuotaWindow& window, Instant now);

 private:
  struct Sample {
    Instant start;
    std::int64_t units;
  };

  // Invariant: `total_` is the sum of the samples, which are ordered by their start.
  std::vector<Sample> samples_;
  std::int64_t total_ = 0;
};

// The token bucket of controller mutations (KIP-599). It holds a whole window of tokens, and may go into debt.
class MutationBucket {
 public:
  // A negative count is a refund.
  void take(const QuotaWindow& window, Instant now, QuotaRate rate, std::int64_t units);
  // The time until the debt is paid.
  [[nodiscard]] Duration excess(const QuotaWindow& window, Instant now, QuotaRate rate) const;
  [[nodiscard]] bool is_full(Instant now) const { return full_at_ <= now; }

 private:
  // In 10^-15 tokens: a rate in millionths, times nanoseconds. Unlike a time, this stays valid when the rate changes.
  __extension__ using Tokens = __int128;

  [[nodiscard]] static Duration time_to_earn(Tokens amount, QuotaRate rate);
  [[nodiscard]] Tokens tokens(const QuotaWindow& window, Instant now, QuotaRate rate) const;

  Tokens tokens_ = 0;  // at `taken_at_`
  Instant taken_at_{};
  Instant full_at_ = Instant::min();
};

}  // namespace squall::broker
