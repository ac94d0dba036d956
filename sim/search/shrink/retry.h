// Retries of a scenario, and how often they reproduce its failure.
//
// Almost every edit changes the timing of the run, so a candidate may pass although it still has all that the failure needs.
// There are two ways to retry it. A nudge keeps the seed and delays the faults by a few milliseconds: replica placement,
// election timeouts and random targets stay as they were. A new seed changes everything.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "sim/search/shrink/edits.h"
#include "sim/search/shrink/shrink.h"

namespace squall::scenarios {

enum class RetryKind : std::uint8_t { nudge, new_seed };

// The trial of `scenario` with the seed of `wanted`. It stops a little after the time of `wanted`: later is not smaller.
[[nodiscard]] Trial first_trial(Scenario scenario, const Failure& wanted);
// `number` selects the delay or the seed. A scenario without a timed fault cannot be nudged and gets a new seed.
[[nodiscard]] Trial retry_trial(const Scenario& scenario, const Failure& wanted, RetryKind kind, std::uint64_t number);

// A running estimate of the share of retries that fail.
class ReproductionRate {
 public:
  // Earlier samples lose weight, because they are of a larger scenario.
  void age();
  void add(RetryKind kind, bool failed);

  [[nodiscard]] double of(RetryKind kind) const;
  // The probability that a harmless edit of this kind still fails. It errs on the low side, which costs only retries.
  [[nodiscard]] double after(Disturbance disturbance) const;
  // Which kind the `attempt`th retry should be, from 1.
  [[nodiscard]] RetryKind choose(Disturbance disturbance, std::size_t attempt) const;

 private:
  struct Samples {
    double failed = 0.5;
    double all = 1.5;
  };
  Samples nudged_;
  Samples reseeded_;
};

}  // namespace squall::scenarios
