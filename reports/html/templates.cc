#include "reports/html/templates.h"

#include "core/base/assert.h"
#include "core/base/text.h"

namespace squall::reports {

std::string fill_template(std::string_view page, std::initializer_list<Placeholder> placeholders) {
  std::string filled;
  for (const Placeholder& placeholder : placeholders) {
    const std::size_t at = page.find(placeholder.name);
    SQUALL_ASSERT(at != std::string_view::npos, "the template has the placeholder");
    filled.append(page.substr(0, at)).append(placeholder.text);
    page.remove_prefix(at + placeholder.name.size());
  }
  return filled.append(page);
}

// Only '<' can end a script element early. In JSON it occurs only in strings, where it may be escaped.
std::string json_element(std::string_view id, std::string_view json) {
  std::string element = R"(<script type="application/json" id=")" + std::string{id} + "\">";
  for (const char c : valid_utf8(json)) {
    if (c == '<') {
      element += "\\u003c";
    } else {
      element += c;
    }
  }
  return element + "</script>\n";
}

}  // namespace squall::reports
