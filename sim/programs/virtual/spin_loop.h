// Recognises a thread that waits by spinning, without performance counters.
//
// If a thread returns to the same registers and the same memory, it cannot leave its loop until another thread changes that
// memory. It is then stopped at a place that depends only on the loop. A run therefore repeats, although the supervisor notices
// the loop at a random moment.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "sim/programs/virtual/single_steps.h"

namespace squall::supervisor {

// A thread between two instructions.
struct StepState {
  Word address = 0;
  std::uint64_t registers = 0;  // a digest, as the next
  std::uint64_t vector_registers = 0;

  auto operator<=>(const StepState&) const = default;
};

// The states after each step of one round. The thread is stopped at the last one.
using SpinLoop = std::vector<StepState>;
// The code of loops that were seen to leave the memory unchanged.
struct ProvenLoops {
  std::set<std::uint64_t> digests;
  std::set<Word> addresses;
};

// Empty if the thread does not repeat itself within `steps_max`. It has then only advanced.
[[nodiscard]] SpinLoop find_spin_loop(const Tracee& tracee, SingleSteps& steps, std::size_t steps_max, ProvenLoops& proven);
// Runs one more round, and returns whether it was the same.
[[nodiscard]] bool repeats_spin_loop(const Tracee& tracee, SingleSteps& steps, const SpinLoop& loop);

}  // namespace squall::supervisor
