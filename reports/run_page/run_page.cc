#include "reports/run_page/run_page.h"

#include "base/assert.h"
#include "base/text.h"

namespace squall::reports {
namespace {

// Only '<' can end a script element early. In JSON it occurs only in strings, where it may be escaped.
std::string run_data_element(std::string_view id, std::string_view json) {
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

}  // namespace

std::string run_page(std::string_view run_json, std::string_view bundle) {
  std::string page = run_page_template();
  constexpr std::string_view placeholder = "@DATA@";
  const std::size_t at = page.find(placeholder);
  SQUALL_ASSERT(at != std::string::npos, "the template has a data placeholder");
  return page.replace(at, placeholder.size(), run_data_element("run-data", run_json) + run_data_element("bundle-data", bundle));
}

}  // namespace squall::reports
