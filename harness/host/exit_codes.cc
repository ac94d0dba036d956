#include "harness/host/exit_codes.h"

#include <fmt/core.h>

#include "base/text.h"
#include "reports/run/json.h"

namespace squall::tools {

int complain(const std::string& what, bool json, int code, const std::string& id) {
  if (json) {
    scenarios::JsonWriter object;
    object.begin_object().member("verdict", "error");
    if (!id.empty()) object.member("id", valid_utf8(id));
    object.member("error", valid_utf8(what)).member("exit_code", code).end_object();
    fmt::print("{}\n", object.text());
  } else {
    fmt::print(stderr, "{}\n", printable(what));
  }
  return code;
}

}  // namespace squall::tools
