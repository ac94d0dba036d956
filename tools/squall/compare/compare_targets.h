// `squall compare --target`: the same failovers on the simulator and on real clusters.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "tools/squall/compare/client_grid.h"

namespace squall::tools {

// The real targets of `--target`, each once. Fails if one is not installed, or cannot run the whole grid.
[[nodiscard]] std::expected<std::vector<scenarios::TargetChoice>, std::string> real_targets_of(
    const CompareArguments& arguments, const Grid& grid);

// The simulator's rows come first. Without `--target`, the result is empty.
[[nodiscard]] std::expected<ClientGridResult, std::string> compare_on_targets(const CompareArguments& arguments,
                                                                              const Grid& grid,
                                                                              std::span<const scenarios::TargetChoice> targets);

}  // namespace squall::tools
