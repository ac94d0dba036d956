#include "sim/programs/host.h"

#include <fmt/format.h>

namespace squall::supervisor {

std::string Address::to_string() const {
  return fmt::format("{}.{}.{}.{}:{}", ip >> 24U, (ip >> 16U) & 255U, (ip >> 8U) & 255U, ip & 255U, port);
}

}  // namespace squall::supervisor
