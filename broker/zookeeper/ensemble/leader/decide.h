// What a write does, or why it is refused: ZooKeeper 3.8's rules (PrepRequestProcessor), in its order.
#pragma once

#include <cstdint>
#include <expected>
#include <vector>

#include "broker/zookeeper/ensemble/leader/outlook.h"
#include "broker/zookeeper/wire/frame.h"

namespace squall::zookeeper {

struct Refusal {
  ErrorCode error{};
  std::int32_t at = 0;  // which operation of a multi
};

// Judges by the draft, and notes in it what the changes do. The request is one that changes something, or a sync.
[[nodiscard]] std::expected<std::vector<Change>, Refusal> decide(Draft& draft, SessionId session, const Request& request);

}  // namespace squall::zookeeper
