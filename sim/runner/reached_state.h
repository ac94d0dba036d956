#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/time.h"

namespace squall::scenarios {

// An abstract cluster state (abstract_state.h), or the first hit of a coverage probe.
struct ReachedState {
  std::uint64_t number = 0;
  std::string_view probe{};  // empty for an abstract state
  Duration at{};             // since the start of the workloads
  std::string_view node{};
  std::string_view partition{};  // such as orders-0; may be empty
};

}  // namespace squall::scenarios
