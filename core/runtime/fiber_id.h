// What everybody may know of fibers: how they are named, started, woken and cancelled. The engine is core/runtime/fiber.h.
#pragma once

#include <cstdint>
#include <functional>

namespace squall::runtime {

using FiberFunction = std::move_only_function<void()>;

// Names a fiber without owning it. A stale id (its fiber has ended) names nothing, forever.
struct FiberId {
  std::uint32_t slot = 0;
  std::uint32_t generation = 0;  // 0: no fiber
  bool operator==(const FiberId&) const = default;
  explicit operator bool() const { return generation != 0; }
};

// Thrown out of the call in which a cancelled fiber waits; not a std::exception, so that no handler for errors catches it.
struct FiberCancelled {};

enum class Wake : std::uint8_t { unparked, deadline };

}  // namespace squall::runtime
