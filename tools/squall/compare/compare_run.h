// One run of `squall compare`, in a process of its own: what it says on standard output, and what is made of that.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "tools/squall/compare/grid.h"
#include "tools/squall/compare/phases.h"

namespace squall::tools {

// To be called in the child. The run ends as soon as everything works again.
[[nodiscard]] int run_compared(const scenarios::GridPoint& point, std::uint64_t seed);
// What a process said: a failover, or why there is none.
[[nodiscard]] std::expected<scenarios::Failover, std::string> read_compared(const std::string& said);

}  // namespace squall::tools
