#include "tools/doctor/model/units.h"

#include <fmt/core.h>

#include <cmath>

namespace squall::doctor {

std::string number_text(double value) {
  const double size = std::abs(value);
  if (size < 0.0005) return "0";
  if (size < 100 || !(size < 1e15)) return fmt::format("{:.3g}", value);
  std::string digits = fmt::format("{:.0f}", size);
  for (std::size_t at = digits.size(); at > 3; at -= 3) digits.insert(at - 3, ",");
  return value < 0 ? "-" + digits : digits;
}

std::string duration_text(double seconds) {
  if (seconds > 0 && seconds < 1) return number_text(seconds * 1000) + " ms";
  if (seconds < 300) return number_text(seconds) + " s";
  if (seconds < 2 * 3600) return number_text(seconds / 60) + " min";
  if (seconds < 2 * 86400) return number_text(seconds / 3600) + " h";
  return number_text(seconds / 86400) + " days";
}

std::string bytes_text(double bytes) {
  for (const char* unit : {"B", "kB", "MB", "GB", "TB"}) {
    if (std::abs(bytes) < 999.5) return fmt::format("{} {}", number_text(bytes), unit);
    bytes /= 1000;
  }
  return number_text(bytes) + " PB";
}

std::string percent_text(double share) {
  return number_text(std::round(share * (share < 0.1 ? 1000 : 100)) / (share < 0.1 ? 10 : 1)) + "%";
}

}  // namespace squall::doctor
