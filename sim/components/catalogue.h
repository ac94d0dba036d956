// The components that have a reference model (docs/reference/components.md).
#pragma once

#include <cstdint>
#include <span>

#include "sim/components/framework/component.h"

namespace squall::components {

struct ListedComponent {
  const Component* component;
  // The number of steps that a simulated cluster makes in the time of one generated sequence. `squall fuzz` divides its budget
  // by this, because a clock would make the order of its runs differ between machines.
  std::uint64_t cost;
};

// In alphabetical order.
[[nodiscard]] std::span<const ListedComponent> all_components();

}  // namespace squall::components
