// What is known of a fault once it has fired: all that was drawn for it by then, as far as it tells one firing from another.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

struct Firing {
  std::size_t fault = 0;          // index in the faults of the plan
  Duration at{};                  // since the workloads began
  Duration lasts{};               // the longest, if it struck several nodes
  std::vector<std::string> node;  // what its selectors named
  std::vector<std::string> from;
  std::vector<std::string> to;
};

}  // namespace squall::scenarios
