#include "broker/quotas/usage.h"

#include <algorithm>
#include <cmath>

#include "core/base/assert.h"
#include "core/base/uint128.h"

namespace squall::broker {
namespace {

constexpr std::uint64_t millionth_nanoseconds_per_second = 1'000'000'000'000'000;
constexpr Duration longest_quota_delay = std::chrono::days{20};

}  // namespace

QuotaRate::QuotaRate(double per_second)
    : millionths_{static_cast<std::uint64_t>(std::llround(std::fmax(std::fmin(per_second * 1e6, 1e18), 1)))} {}

Duration QuotaRate::time_for(std::int64_t units) const {
  SQUALL_ASSERT(units >= 0, "usage is never negative");
  const uint128 time = static_cast<uint128>(units) * millionth_nanoseconds_per_second / millionths_;
  return Duration{static_cast<std::int64_t>(std::min(time, static_cast<uint128>(longest_quota_delay.count())))};
}

std::int64_t QuotaRate::units_in(Duration time) const {
  const uint128 units = static_cast<uint128>(time.count()) * millionths_ / millionth_nanoseconds_per_second;
  return static_cast<std::int64_t>(std::min(units, static_cast<uint128>(INT64_MAX)));
}

std::int64_t SampledUsage::total(const QuotaWindow& window, Instant now) {
  while (!samples_.empty() && now - samples_.front().start >= window.whole()) {
    total_ -= samples_.front().units;
    samples_.erase(samples_.begin());
  }
  SQUALL_ASSERT(total_ >= 0 && (total_ == 0 || !samples_.empty()), "the total is the sum of the samples");
  return total_;
}

void SampledUsage::record(const QuotaWindow& window, Instant now, std::int64_t units) {
  total_ = total(window, now) + units;
  if (samples_.empty() || now - samples_.back().start >= window.sample) samples_.push_back({now, 0});
  samples_.back().units += units;
  SQUALL_ASSERT(samples_.size() > 1 || total_ == samples_.back().units, "expired samples do not count towards a quota");
}

Duration SampledUsage::excess(const QuotaWindow& window, Instant now, QuotaRate rate, std::int64_t more) {
  const Duration needed = rate.time_for(total(window, now) + more);
  const Duration elapsed = samples_.empty() ? Duration{} : now - samples_.front().start;
  return std::max(needed - std::max(elapsed, window.shortest()), Duration{});
}

Duration SampledUsage::padding(const QuotaWindow& window, Instant now) const {
  return std::max(window.shortest() - (samples_.empty() ? Duration{} : now - samples_.front().start), Duration{});
}

Duration MutationBucket::time_to_earn(Tokens amount, QuotaRate rate) {
  const Tokens time = (amount + rate.millionths() - 1) / rate.millionths();
  return Duration{static_cast<std::int64_t>(std::clamp<Tokens>(time, 0, longest_quota_delay.count()))};
}

MutationBucket::Tokens MutationBucket::tokens(const QuotaWindow& window, Instant now, QuotaRate rate) const {
  const Tokens capacity = Tokens{window.whole().count()} * rate.millionths();
  return is_full(now) ? capacity : std::min(capacity, tokens_ + Tokens{(now - taken_at_).count()} * rate.millionths());
}

void MutationBucket::take(const QuotaWindow& window, Instant now, QuotaRate rate, std::int64_t units) {
  tokens_ = tokens(window, now, rate) - Tokens{units} * millionth_nanoseconds_per_second;
  taken_at_ = now;
  full_at_ = now + time_to_earn(Tokens{window.whole().count()} * rate.millionths() - tokens_, rate);
}

Duration MutationBucket::excess(const QuotaWindow& window, Instant now, QuotaRate rate) const {
  return time_to_earn(-tokens(window, now, rate), rate);
}

}  // namespace squall::broker
