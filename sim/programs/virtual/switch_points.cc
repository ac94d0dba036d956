#include "sim/programs/virtual/switch_points.h"

#include <sys/syscall.h>

#include <string_view>

namespace squall::supervisor {

std::optional<std::string> switch_point_of(const Thread& thread) {
  constexpr std::string_view folder = "/run/squall/.switch/";
  if (!thread.call || thread.tracee.call_number() != SYS_access) return std::nullopt;
  const std::optional<std::string> path = thread.tracee.read_text(thread.tracee.arguments()[0]);
  if (!path || !path->starts_with(folder)) return std::nullopt;
  return path->substr(folder.size());
}

}  // namespace squall::supervisor
