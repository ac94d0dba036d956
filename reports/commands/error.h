// The object that a command prints with `--json` when it cannot do its work.
#pragma once

#include <string>
#include <string_view>

namespace squall::reports {

// One line. `id` names the run concerned, and may be empty.
[[nodiscard]] std::string error_json(std::string_view message, int exit_code, std::string_view id);

}  // namespace squall::reports
