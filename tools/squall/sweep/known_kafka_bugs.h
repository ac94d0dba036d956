// Recognises the failures that docs/reference/bugs-found.md lists, so that a search can go on past them.
#pragma once

#include <string_view>

#include "core/base/json.h"

namespace squall::tools {

// Names the known bug of a failed run's report. Empty if there is none, or if a server has also failed in a new way.
// A bug with an exception is matched by its stack. Any other is matched by the failed check, and by a log line after the last
// checked episode. That is only a hint, because the line need not be the failure's cause. The result points into `report`.
[[nodiscard]] std::string_view resembled_kafka_bug(JsonView report);
// The faults and settings that such a bug needs. Empty if they are not recorded.
[[nodiscard]] std::string_view trigger_of_kafka_bug(std::string_view bug);

}  // namespace squall::tools
