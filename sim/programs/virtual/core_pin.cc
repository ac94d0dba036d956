#include "sim/programs/virtual/core_pin.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cstddef>

namespace squall::supervisor {

CorePin::CorePin() : claim_{socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)} {
  constexpr std::size_t runs_per_core_max = 64;
  if (sched_getaffinity(0, sizeof allowed_, &allowed_) != 0) return;
  const auto current = static_cast<std::size_t>(std::max(0, sched_getcpu()));
  for (std::size_t attempt = 0; attempt < runs_per_core_max * CPU_SETSIZE; ++attempt) {
    const std::size_t core = (current + attempt) % CPU_SETSIZE;
    if (!CPU_ISSET(core, &allowed_)) continue;
    sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
    fmt::format("squall-core-{}-{}", core, attempt / CPU_SETSIZE).copy(&name.sun_path[1], sizeof name.sun_path - 1);
    if (bind(claim_.get(), reinterpret_cast<const sockaddr*>(&name), sizeof name) != 0) continue;
    cpu_set_t one{};
    CPU_SET(core, &one);
    sched_setaffinity(0, sizeof one, &one);
    return;
  }
}

CorePin::~CorePin() { sched_setaffinity(0, sizeof allowed_, &allowed_); }

}  // namespace squall::supervisor
