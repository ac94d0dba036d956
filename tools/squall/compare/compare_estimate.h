// Estimates the cost of a comparison. Its runs end after the failover, so only the first topic gets records and files.
#pragma once

#include <cstddef>
#include <expected>
#include <string>

#include "tools/squall/compare/compare_grid.h"

namespace squall::tools {

struct ComparisonEstimate {
  Duration cpu_time{};            // of all runs
  std::int64_t memory_bytes = 0;  // of the largest run
  std::size_t jobs = 1;           // one per core, or as many such runs as fit into memory
};

// Fails with a remedy if one run does not fit into memory.
[[nodiscard]] std::expected<ComparisonEstimate, std::string> estimate_comparison(const Grid& grid);

}  // namespace squall::tools
