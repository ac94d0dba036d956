#include "tools/squall/calibrate/calibration.h"

#include <ctime>

#include "core/runtime/deadline.h"

namespace squall::tools {

Duration thread_time() {
  timespec time{};
  (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
}

runtime::LinuxOptions quietly() {
  runtime::LinuxOptions options;
  options.least_level = runtime::EventLevel::off;
  return options;
}

void Calibration::price(runtime::Cost cost, const std::function<void()>& work) {
  const CountingWorld::Units before = world.units();
  const Duration begun = thread_time();
  work();
  double left = static_cast<double>((thread_time() - begun).count()) * 1000;
  const auto priced = static_cast<std::size_t>(cost);
  for (std::size_t other = 0; other < known.size(); ++other) {
    if (!known[other] || other == priced) continue;
    left -= static_cast<double>(world.units()[other] - before[other]) * static_cast<double>(measured.price_ps[other]);
  }
  const auto units = static_cast<double>(world.units()[priced] - before[priced]);
  known[priced] = units > 0 && left >= units;
  if (known[priced]) measured.price_ps[priced] = static_cast<std::uint64_t>(left / units);
}

Calibrated in_turn(std::initializer_list<std::function<Calibrated()>> steps) {
  for (const auto& step : steps) {
    if (auto done = step(); !done) return done;
  }
  return {};
}

bool Calibration::until(const std::function<bool()>& holds) const {
  const Instant deadline = runtime::deadline_in(world, std::chrono::seconds{60});
  while (!holds()) {
    if (runtime::has_passed(world, deadline)) return false;
    runtime::sleep_for(world, std::chrono::milliseconds{5});
  }
  return true;
}

}  // namespace squall::tools
