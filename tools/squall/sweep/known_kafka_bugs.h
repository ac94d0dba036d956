// Recognises the failures that docs/reference/bugs-found.md lists, so that a search can go on past them.
#pragma once

#include <string_view>

#include "core/base/json.h"

namespace squall::tools {

// Names a bug that can fail `check`, and whose log line is on the timeline after the last checked episode.
// Empty if there is none. A match is only a hint, because the line need not be the failure's cause.
[[nodiscard]] std::string_view resembled_kafka_bug(std::string_view check, JsonView timeline);

}  // namespace squall::tools
