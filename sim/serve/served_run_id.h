// The id of a served run ends with a mark, because its scenario and seed do not determine it: `shop@1#0f3a9c21~serve`.
#pragma once

#include <string_view>

namespace squall::scenarios {

inline constexpr std::string_view served_id_suffix = "~serve";

// A bundle stores this form: its recorded input shows that the run was served.
[[nodiscard]] inline std::string_view without_served_suffix(std::string_view id) {
  return id.ends_with(served_id_suffix) ? id.substr(0, id.size() - served_id_suffix.size()) : id;
}

}  // namespace squall::scenarios
