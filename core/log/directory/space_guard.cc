#include "core/log/directory/space_guard.h"

#include <algorithm>

#include "core/base/reached.h"
#include "core/log/directory/log_dir.h"
#include "core/runtime/events.h"

namespace squall::log {

bool SpaceGuard::admit(LogDir& dir, std::uint64_t bytes, bool is_from_producer) {
  constexpr Duration reading_interval = std::chrono::milliseconds{100};
  constexpr Duration report_interval = std::chrono::minutes{1};
  if (reserve_ == 0) return true;
  runtime::World& world = dir.world();
  // A producer's small batch must not overtake a larger one that was rejected.
  const std::uint64_t needed = reserve_ + std::max(bytes, is_from_producer ? reserve_ : 0);
  const auto fits = [&] { return usable_ >= admitted_ + needed; };
  // Other writers use space too, so a reading is trusted only for a part of the reserve.
  if (fits() ? admitted_ + bytes > reserve_ / 4 : world.now() >= next_reading_) {
    const std::uint64_t counted = admitted_;
    const auto space = world.space(dir.path());
    if (!space) return true;
    usable_ = space->usable_bytes;
    admitted_ -= std::min(admitted_, counted);
    next_reading_ = world.now() + reading_interval;
  }
  if (fits()) {
    admitted_ += bytes;
    return true;
  }
  reached<"tiered: an append is rejected, because the disk is nearly full">();
  has_rejected_ = true;
  if (world.now() < next_report_) return false;
  next_report_ = world.now() + report_interval;
  world.emit(runtime::EventName::disk_full,
             {{"dir", dir.path()},
              {"action", "tiered topics reject writes until there is space; check their uploads and local retention"}});
  return false;
}

}  // namespace squall::log
