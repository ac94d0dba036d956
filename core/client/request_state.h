// Where a client's next request for a partition is, for an observer. Reading it changes nothing.
#pragma once

#include <cstdint>

#include "core/base/types.h"
#include "core/protocol/error_code.h"

namespace squall::client {

// The connection to one broker.
struct LinkState {
  enum class Phase : std::uint8_t { closed, backoff, connecting, open };

  NodeId node = no_node;
  Phase phase = Phase::closed;
  bool has_request = false;  // that awaits its response
  // Since the client started.
  std::uint32_t request_timeouts = 0;
  std::uint32_t connect_timeouts = 0;
  std::uint32_t failures = 0;  // of connections and requests, for any other reason
};

struct RequestState {
  enum class Stage : std::uint8_t { ready, no_leader, no_producer_id, no_position, backoff, in_flight, awaits_poll };

  Stage stage = Stage::ready;
  NodeId node = no_node;  // that has the request, or will get it
  bool is_follower = false;
  bool is_at_limit = false;     // a producer may send no further request to that node
  protocol::ErrorCode error{};  // of the last response
  std::uint32_t errors = 0;     // responses with an error, since the client started
};

}  // namespace squall::client
