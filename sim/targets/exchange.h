// A Kafka request and its response, as seen on the connection between two nodes.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/protocol/messages/api_key.h"
#include "sim/model/node_index.h"

namespace squall::scenarios {

// The views are valid only during the listener's call.
struct Exchange {
  NodeIndex client = 0;  // the sender of the request, which may be a server
  NodeIndex server = 0;
  protocol::ApiKey api{};
  std::int16_t version = 0;
  Instant sent{};
  Instant first_in_line{};       // when it was sent, or when the previous request on its connection got its response
  ByteView request{};            // its first bytes, starting after the correlation id
  ByteView response{};           // everything after the correlation id; empty if it was too large to capture
  bool awaited = true;           // false if the client has closed the connection
  bool injected = false;         // a request_error fault wrote the response, and the server did not apply the request
  std::uint64_t connection = 0;  // a number that no other connection of the run has
};

// No method may wait.
class ExchangeListener {
 public:
  // The server has written the whole response.
  virtual void answered(const Exchange& exchange) = 0;
  // The client closed the connection, or died, while this request was the oldest one without a response.
  virtual void abandoned(const Exchange& exchange) = 0;
  // Whether to capture a response that is larger than a few kilobytes, which costs a copy.
  [[nodiscard]] virtual bool wants_large_response(const Exchange& exchange) const = 0;
  // The client has written the whole request.
  virtual void requested(const Exchange& /*exchange*/) {}

 protected:
  ~ExchangeListener() = default;
};

}  // namespace squall::scenarios
