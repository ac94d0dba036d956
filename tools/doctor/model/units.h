// Numbers in text for people, rounded to about three digits.
#pragma once

#include <string>

namespace squall::doctor {

[[nodiscard]] std::string number_text(double value);      // "0.25", "12.5", "12,500"
[[nodiscard]] std::string duration_text(double seconds);  // "250 ms", "90 s", "3.5 h"
[[nodiscard]] std::string bytes_text(double bytes);       // "1.5 MB", in powers of 1,000
[[nodiscard]] std::string percent_text(double share);     // "25%" for 0.25

}  // namespace squall::doctor
