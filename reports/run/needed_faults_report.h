// Describes the faults that a failure on server programs needs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/json.h"
#include "sim/engine/faults/firing.h"
#include "sim/scenario/language/scenario.h"

namespace squall::reports {

struct FailureNeeds {
  enum class Basis : std::uint8_t {
    measured,     // the run passes without any one of the faults
    upper_bound,  // not each was tried
    similar_run,  // the faults are those of another run that fails the same check
    known_bug,
    unknown,
  };
  struct Fault {
    scenarios::FaultKind kind{};
    std::string name;
    scenarios::Firing first;
    std::int64_t count = 0;
  };

  Basis basis = Basis::unknown;
  std::vector<Fault> faults{};
  std::string_view trigger{};   // of the known bug
  std::uint64_t seed = 0;       // of the run that was measured
  std::string scenario_file{};  // with only these faults
};

// The failure has occurred with only these firings.
[[nodiscard]] FailureNeeds measured_needs(const scenarios::Scenario& scenario, const std::vector<scenarios::Firing>& firings,
                                          bool needs_each, std::uint64_t seed);

[[nodiscard]] std::string needs_text(const FailureNeeds& needs);
[[nodiscard]] Json needs_json(const FailureNeeds& needs);

}  // namespace squall::reports
