// Opens connections for a caller that retries with short deadlines.
//
// Short attempts detect a healed partition or a new leader quickly. But set-up takes two round trips in plaintext and up to
// eight with TLS and SASL, so over a slow link no short attempt finishes. Once a link is known to be slow, an attempt therefore
// continues in the background when its call times out or is cancelled. Each call still starts a new attempt, because earlier
// ones may have lost their packets, and returns the first connection that is ready.
#pragma once

#include <memory>

#include "core/client/connection.h"

namespace squall::client {

class Connector {
 public:
  explicit Connector(runtime::World& world);
  ~Connector();  // calls `cancel`
  Connector(const Connector&) = delete;
  Connector& operator=(const Connector&) = delete;

  // May wait, until `deadline` or the set-up timeout. Concurrent calls get different connections. All calls for an endpoint
  // must pass the same options.
  [[nodiscard]] Result<std::shared_ptr<Connection>> open(const runtime::Endpoint& endpoint, const ConnectionOptions& options,
                                                         Instant deadline = end_of_time);
  // Whether the attempts so far suggest that a new connection to `endpoint` takes long.
  [[nodiscard]] bool is_slow(const runtime::Endpoint& endpoint) const;
  // Discards the background attempts. A call that waits for them fails as `closed`; later calls work. Never waits.
  void cancel();

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace squall::client
