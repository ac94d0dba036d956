#include "sim/search/shrink/retry.h"

#include <algorithm>
#include <array>
#include <utility>

namespace squall::scenarios {

Trial first_trial(Scenario scenario, const Failure& wanted) {
  return {std::move(scenario), wanted.seed, wanted.at + wanted.at / 4 + std::chrono::seconds{1}};
}

Trial retry_trial(const Scenario& scenario, const Failure& wanted, RetryKind kind, std::uint64_t number) {
  if (kind == RetryKind::nudge) {
    // Steps of 17 visit every delay from 1 to 47 ms, and neighbours differ by more than a request takes.
    const std::array edits{delay_faults(std::chrono::milliseconds{1 + number * 17 % 47})};
    if (auto nudged = apply_edits(scenario, wanted, edits)) return first_trial(std::move(*nudged), wanted);
  }
  Trial trial = first_trial(scenario, wanted);
  trial.seed = number < wanted.seed ? number : number + 1;
  return trial;
}

void ReproductionRate::age() {
  constexpr double samples_kept = 4;
  for (Samples* samples : {&nudged_, &reseeded_}) {
    const double weight = std::min(1.0, samples_kept / samples->all);
    *samples = {samples->failed * weight, samples->all * weight};
  }
}

void ReproductionRate::add(RetryKind kind, bool failed) {
  Samples& samples = kind == RetryKind::nudge ? nudged_ : reseeded_;
  samples.failed += failed ? 1 : 0;
  samples.all += 1;
}

double ReproductionRate::of(RetryKind kind) const {
  const Samples& samples = kind == RetryKind::nudge ? nudged_ : reseeded_;
  return samples.failed / samples.all;
}

double ReproductionRate::after(Disturbance disturbance) const {
  if (disturbance == Disturbance::none) return 1;
  const double reseeded = of(RetryKind::new_seed);
  const double nudged = std::max(of(RetryKind::nudge), reseeded);
  const double like_a_nudge = disturbance == Disturbance::timing ? 0.6 : 0.2;
  return std::clamp(like_a_nudge * nudged + (1 - like_a_nudge) * reseeded, 0.03, 0.6);
}

RetryKind ReproductionRate::choose(Disturbance disturbance, std::size_t attempt) const {
  const bool nudges_pay = of(RetryKind::nudge) > 1.5 * of(RetryKind::new_seed);
  const bool nudge = disturbance == Disturbance::placement ? attempt % 4 == 0 : attempt % 4 != 0;
  return nudges_pay && nudge ? RetryKind::nudge : RetryKind::new_seed;
}

}  // namespace squall::scenarios
