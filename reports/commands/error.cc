#include "reports/commands/error.h"

#include "core/base/json.h"

namespace squall::reports {

std::string error_json(std::string_view message, int exit_code, std::string_view id) {
  Json json = Json::object({{"verdict", "error"}});
  if (!id.empty()) json.add("id", id);
  json.add({{"error", message}, {"exit_code", exit_code}});
  return json.dump() + "\n";
}

}  // namespace squall::reports
