// The order of Kafka's release names, such as "3.9", "4.10.1" and "3.3-IV2".
#pragma once

#include <cstring>
#include <string>
#include <string_view>

namespace squall::scenarios {

[[nodiscard]] inline bool is_release_before(std::string_view one, std::string_view other) {
  return strverscmp(std::string{one}.c_str(), std::string{other}.c_str()) < 0;
}

}  // namespace squall::scenarios
