// Requests of this node to the active controller, wherever it is: by a call if it is this node, else over one connection that
// is kept, to the leader of the quorum.
//
// Who was asked may have lost the leadership, or may be dead: then, after a short back-off or as soon as another leads, whoever
// leads is asked, until the deadline. So a request may be decided on twice; those that go this way bear it (they name an
// incarnation, an epoch, or what is to exist).
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/node/principal.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/client/connection.h"
#include "core/protocol/error_code.h"
#include "core/runtime/world.h"

namespace squall::raft {
class ControllerNode;
class QuorumNode;
}  // namespace squall::raft

namespace squall::broker {

// As it stands in an Envelope: DefaultPrincipalData behind its version.
[[nodiscard]] ByteBuffer encode_principal(const Principal& principal);
// Nothing if the bytes are malformed.
[[nodiscard]] std::optional<Principal> decode_principal(ByteView bytes);

// The error: NOT_CONTROLLER or REQUEST_TIMED_OUT, the deadline came first; UNSUPPORTED_VERSION, the controller has no version
// of the request; others are the controller's, for a request that it could not decide on at all.
template <class T>
using ControllerResult = std::expected<T, protocol::ErrorCode>;

struct ControllerChannelOptions {
  client::ConnectionOptions connection;
  Duration connect_timeout = std::chrono::seconds{2};  // a leader that is gone is soon another
  Duration retry_backoff = std::chrono::milliseconds{50};
  // Serves a request that was to be forwarded when this node is the active controller; null on nodes that are none. What goes
  // in and comes out begins with the header.
  std::function<ControllerResult<ByteBuffer>(ByteView request, const Principal& principal, ByteView client_address,
                                             Instant deadline)>
      serve;
  // Called when a forwarded request gets no response. The channel may send it again, and the controller may execute both.
  std::function<void()> on_forward_unanswered;
};

class ControllerChannel {
 public:
  // `local` is null on a node that is no controller. All outlive the channel.
  ControllerChannel(runtime::World& world, raft::QuorumNode& quorum, raft::ControllerNode* local,
                    ControllerChannelOptions options);
  ~ControllerChannel();
  ControllerChannel(const ControllerChannel&) = delete;
  ControllerChannel& operator=(const ControllerChannel&) = delete;
  void start();
  // This node's own controller has become active, or another one leads: who backs off asks again at once. Never waits.
  void retry_now();
  // Closes the connection; who waits for an answer, and all who ask later, get NOT_CONTROLLER.
  void stop();

  // May wait.
  template <class Request>
  [[nodiscard]] ControllerResult<typename Request::Response> ask(const Request& request, Instant deadline);

  // May wait. `request` and the answer are frames without their size: a header and a body.
  [[nodiscard]] ControllerResult<ByteBuffer> forward(ByteView request, const Principal& principal, ByteView client_address,
                                                     Instant deadline);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace squall::broker
