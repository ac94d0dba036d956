// A client's connection as its server sees it: what it has asked for and has no answer to, in order.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "broker/zookeeper/ensemble/tree/tree.h"
#include "broker/zookeeper/wire/frame.h"

namespace squall::zookeeper {

// A request without an answer. When its turn comes, a read is answered from the state that there is then; a write has its
// answer from the moment at which its transaction was applied.
struct Asked {
  RequestHeader header;
  std::int64_t serial = 0;             // of the question to the leader, until it is answered
  std::optional<Request> read{};       // a sync, too: answered like one, once the leader has ordered it
  std::vector<OpCode> operations{};    // of a write: what its answer is made of
  std::optional<ByteBuffer> answer{};  // a whole frame
  bool ends = false;                   // the connection is closed behind the answer
};

struct Client {
  enum class Phase : std::uint8_t { greeting, opening, open };
  Phase phase = Phase::greeting;
  SessionId session;
  ByteBuffer password;  // while it asks to take a session up again
  std::int32_t timeout_ms = 0;
  bool knows_read_only = true;  // its ConnectRequest had the field, so the answer has it
  std::int64_t serial = 0;      // of the question for its session
  std::deque<Asked> asked;
};

}  // namespace squall::zookeeper
