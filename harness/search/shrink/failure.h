// What a failing run tells those who want a smaller one that fails likewise.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "harness/engine/faults/firing.h"

namespace squall::scenarios {

struct Failure {
  std::uint64_t seed = 0;
  std::string check;  // of the first finding
  std::string what;
  Duration at{};         // since the run began
  Duration under_way{};  // since the workloads began; 0 if they had not
  std::vector<Firing> firings;
  std::vector<std::size_t> without_effect;  // indices of the firings that changed no operation
  bool forked = false;                      // the run switched seeds (--explore), so its seed alone does not repeat it
};

// Whether both broke the same check; if it is one that demands many things, the same of them: asserts, expected events, and
// bounds of availability are told apart by their sentence without its names and numbers.
[[nodiscard]] bool same_failure(const Failure& one, const Failure& other);

}  // namespace squall::scenarios
