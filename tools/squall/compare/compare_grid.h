// The grid of scenarios that the options of `squall compare` describe.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "tools/squall/compare/compare.h"
#include "tools/squall/compare/grid.h"

namespace squall::tools {

struct Grid {
  std::vector<scenarios::GridPoint> points;
  scenarios::SeedRange seeds;
};

// Without the timeout options, which `set_up_comparison` applies. The error is one line that names the option.
[[nodiscard]] std::expected<Grid, std::string> grid_of(const CompareArguments& arguments);

}  // namespace squall::tools
