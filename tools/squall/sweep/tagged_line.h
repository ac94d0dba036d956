// A run's process passes data besides its report as lines with a tag and a JSON value.
#pragma once

#include <string>
#include <string_view>

#include "core/base/json.h"

namespace squall::tools {

// Removes the line from `output`. Null if there is none.
[[nodiscard]] inline Json take_tagged_line(std::string& output, std::string_view tag) {
  const std::size_t start = ('\n' + output).find('\n' + std::string{tag});
  const std::size_t end = output.find('\n', start);
  if (end == std::string::npos) return {};
  const std::string_view text = std::string_view{output}.substr(start + tag.size(), end - start - tag.size());
  Json value = Json::parse(text, {.replace_invalid_utf8 = true}).value_or(Json{});
  output.erase(start, end + 1 - start);
  return value;
}

}  // namespace squall::tools
