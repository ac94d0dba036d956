// The execution counters of a build that clang has instrumented (tools/checks/fuzz_coverage.py). Other builds have none.
#pragma once

#include <cstdint>
#include <vector>

namespace squall::tools {

// All workers share the counters, so only one may run at a time.
class CompilerCounters {
 public:
  CompilerCounters();
  // The indexes of the counters that have grown since the construction.
  [[nodiscard]] std::vector<std::uint64_t> reached() const;

 private:
  std::vector<std::uint64_t> before_;
};

}  // namespace squall::tools
