// The fault patterns of `squall test`. A correct program on a sound cluster survives each one that applies to it: none destroys
// stored data or injects an error that is not retriable, except to abort a transaction and as everyday_patterns.h says.
// docs/reference/test.md lists the bugs that they expose.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "sim/search/aimed/episode.h"

namespace squall::scenarios {

// A `first` pattern needs a fresh start.
// The order within a run without episodes: a restart comes before other faults, because it would cure a client that they left
// stuck. In the first round, an `alone` pattern gets its own short run: it tends to leave a client in a request loop, which is
// costly. An `isolated` pattern never shares a run.
enum class PatternStage : std::uint8_t { first, restart, other, alone, isolated };

struct AimedPattern {
  std::string_view name;
  std::string_view family;
  PatternStage stage;
  int weight;  // its uses in each round after the first
  bool (*applies)(const ProgramFacts&);
  void (*build)(Episode&);
  // Aimed at the client library. The first round spreads these among the other patterns.
  bool is_extra = false;
  int first_uses = 1;  // in the first round
};

// Those that expose the most common bugs for the least run time come first.
[[nodiscard]] std::span<const AimedPattern> aimed_patterns();

}  // namespace squall::scenarios
