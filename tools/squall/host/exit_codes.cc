#include "tools/squall/host/exit_codes.h"

#include <fmt/core.h>

#include "core/base/text.h"
#include "reports/commands/error.h"

namespace squall::tools {

int complain(const std::string& what, bool json, int code, const std::string& id) {
  if (json) {
    fmt::print("{}", reports::error_json(what, code, id));
  } else {
    fmt::print(stderr, "{}\n", printable(what));
  }
  return code;
}

}  // namespace squall::tools
