// Recognises the bugs of docs/reference/bugs-found.md that log an exception.
#pragma once

#include <span>
#include <string_view>

#include "sim/features/servers/logged_exception.h"

namespace squall::scenarios {

struct KnownException {
  std::string_view bug;
  std::string_view type;
  std::string_view thrown_in;  // a part of one of the innermost frames
  std::string_view called_by;  // a part of any frame
  bool needs_restart = false;  // the server goes on, but a part of it has stopped
  std::string_view message{};  // a part of it
};

[[nodiscard]] std::span<const KnownException> all_known_exceptions();

// Null if the stack is that of no known bug.
[[nodiscard]] const KnownException* find_known_exception(const LoggedException& exception);

}  // namespace squall::scenarios
