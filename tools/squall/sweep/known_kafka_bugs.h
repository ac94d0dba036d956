// Recognises the failures that docs/reference/kafka-search.md lists, so that a search can go on past them.
#pragma once

#include <string>
#include <string_view>

namespace squall::tools {

// Names a bug that can fail `check`, and whose log line is in a server's log below `directory`. Empty if there is none.
// A match is only a hint, because the line need not be the failure's cause.
[[nodiscard]] std::string_view resembled_kafka_bug(std::string_view check, const std::string& directory);

}  // namespace squall::tools
