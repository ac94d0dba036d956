#include "tools/squall/test/search_limits.h"

#include <algorithm>

namespace squall::tools {

double SearchLimits::cpu_share() const {
  if (cpu == Duration{}) return 0;
  static std::chrono::steady_clock::time_point next_reading;
  static std::chrono::duration<double> used;
  if (const auto now = std::chrono::steady_clock::now(); now >= next_reading) {
    used = cpu_time_with_children();
    // Far from the limit, fewer readings do.
    const auto wait = std::chrono::duration_cast<Duration>((cpu - used) / (20 * jobs));
    next_reading = now + std::max<Duration>(wait, std::chrono::milliseconds{200});
  }
  return used / cpu;
}

}  // namespace squall::tools
