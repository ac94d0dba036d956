// Sampling for tests that run many whole scenarios.
#pragma once

#include <cstddef>
#include <cstdlib>

namespace squall {

// Whether a test runs its case number `index`: one case in four, or all of them under `tools/test --full`.
[[nodiscard]] inline bool in_test_sample(std::size_t index) {
  return std::getenv("SQUALL_TEST_FULL") != nullptr || index % 4 == 0;
}

}  // namespace squall
