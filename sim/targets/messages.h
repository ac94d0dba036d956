// Kafka requests and responses between nodes, for the report of a failed run.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/time.h"
#include "sim/model/node_index.h"

namespace squall::scenarios {

struct Message {
  Instant sent;
  Instant read = end_of_time;  // when the receiving process had read all of it; `end_of_time`: never
  NodeIndex from = 0;
  NodeIndex to = 0;
  std::string_view api;
  bool is_answer = false;  // a response
  std::uint32_t bytes = 0;
};

// The oldest request on an open connection whose response the sender has not read.
struct OpenRequest {
  enum class Stage : std::uint8_t { unread, unanswered, answered };
  Instant sent;
  NodeIndex from = 0;
  NodeIndex to = 0;
  std::string_view api;
  Stage stage{};
};

}  // namespace squall::scenarios
