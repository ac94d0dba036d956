// The size of a coordinator's steps.
#pragma once

#include <cstddef>

namespace squall::broker {

// The default of squall.coordinator.slice.size: a timer or a topic deletion changes at most this many groups or transactional
// ids in one step. Requests run between the steps.
inline constexpr std::size_t coordinator_slice = 128;
// A rough count, to estimate the cost of freeing a state machine.
inline constexpr std::size_t allocations_per_entry = 8;

}  // namespace squall::broker
