// From errno to IoError.
#pragma once

#include <cerrno>
#include <expected>

#include "core/runtime/io.h"

namespace squall::runtime {

[[nodiscard]] IoError io_error_of(int error);
[[nodiscard]] inline std::unexpected<IoError> last_error() { return std::unexpected{io_error_of(errno)}; }

// What a call that answers 0 or -1 came to.
[[nodiscard]] inline std::expected<void, IoError> checked(int result) {
  if (result != 0) return last_error();
  return {};
}

// Calls `system_call` until no signal interrupts it.
template <class Call>
auto uninterrupted(Call&& system_call) {
  auto result = system_call();
  while (result < 0 && errno == EINTR) result = system_call();
  return result;
}

}  // namespace squall::runtime
