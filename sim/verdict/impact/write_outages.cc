#include "sim/verdict/impact/write_outages.h"

#include <algorithm>

namespace squall::scenarios {

void OutageLog::list(Instant begin, Instant end) {
  if (listed.size() >= listed_max) {
    std::ranges::sort(listed, {}, [](const auto& one) { return std::pair{one.first - one.second, one.first}; });
    listed.resize(listed_max / 2);
  }
  listed.emplace_back(begin, end);
}

}  // namespace squall::scenarios
