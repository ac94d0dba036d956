// One word that says which run this is: "broker/gc_pause@17#1a2b3c4d", or "broker/gc_pause@17/4711:3#1a2b3c4d" for one that
// branched off after its step 4711, to seed 3.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/reached.h"

namespace squall::scenarios {

// From there on the run is drawn from another seed.
struct Branch {
  std::uint64_t step = 0;  // so many steps of the simulation had been made
  std::uint64_t seed = 0;
  bool operator==(const Branch&) const = default;
};

// Points (core/base/reached.h) were reached for the first time in this run. Asked between two steps: the run may branch off
// there, to the seed that is returned.
using OnReached =
    std::function<std::optional<std::uint64_t>(std::uint64_t step, const std::vector<const ReachedPoint*>& points)>;

struct RunId {
  std::string name;  // of the scenario
  std::uint64_t seed = 0;
  std::string digest;              // of the scenario's text
  std::vector<Branch> branches{};  // in their order
  [[nodiscard]] std::string to_string() const;
  [[nodiscard]] static std::optional<RunId> parse(std::string_view text);
};

}  // namespace squall::scenarios
