#include "core/base/types.h"

#include <fmt/format.h>

namespace squall {

fmt::format_context::iterator format_integer(const fmt::formatter<long long>& how, long long value,
                                             fmt::format_context& context) {
  return how.format(value, context);
}

}  // namespace squall
