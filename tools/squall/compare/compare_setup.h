// Applies the timeout options of `squall compare` to its grid, and describes the settings behind its numbers.
#pragma once

#include <expected>
#include <span>
#include <string>

#include "reports/compare/comparison.h"
#include "tools/squall/compare/compare.h"
#include "tools/squall/compare/grid.h"

namespace squall::tools {

// Sets the overrides of all `points`. The error is one line that names the option.
[[nodiscard]] std::expected<reports::ComparisonSetup, std::string> set_up_comparison(const CompareArguments& arguments,
                                                                                     scenarios::SeedRange seeds,
                                                                                     std::span<scenarios::GridPoint> points);

}  // namespace squall::tools
