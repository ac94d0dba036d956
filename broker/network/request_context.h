// One request on its way through the broker: what a handler is given and where it leaves its answer.
#pragma once

#include <any>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/metrics/connection_metrics.h"
#include "broker/network/request_memory.h"
#include "broker/network/request_quotas.h"
#include "broker/node/node_identity.h"
#include "broker/node/principal.h"
#include "core/base/bytes.h"
#include "core/log/file_range.h"
#include "core/protocol/error_code.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/reader.h"
#include "core/protocol/writer.h"
#include "core/runtime/world.h"

namespace squall::broker {

class ApiTable;
class RequestPipeline;

enum class Disposition : std::uint8_t {
  respond,      // send what the context holds
  no_response,  // Produce with acks=0
  unanswered,   // the connection is closed, so that the peer asks again: the node stops, or no answer that it knows would be
                // true
  close,        // the connection cannot go on: malformed, or an error that acks=0 cannot tell
  deferred,     // the request is staged in `RequestContext::pipeline`, which responds later
};

// The connection's own numbers; they outlive its requests.
struct ConnectionInfo {
  std::int64_t id = 0;
  std::string peer_host;
  const ListenerState* listener = nullptr;
  Principal principal{};  // from the TLS certificate, or from SASL once that succeeds
  // Handlers add to it. Each is called after the connection's last request, and must not wait.
  mutable std::vector<std::function<void()>> on_close{};
};

// Messages of the requests that come all the time, and the lists of a fetch. A connection decodes and builds them in the same
// place again and again, so that their memory is used again.
struct RequestScratch {
  protocol::ProduceRequest produce_request;
  protocol::FetchRequest fetch_request;
  protocol::FetchResponse fetch_response;
  std::any fetch_state;  // belongs to the Fetch handler
};

struct RequestContext {
  runtime::World& world;
  ConnectionMetrics& metrics;
  const ApiTable& apis;  // of the listener
  const ConnectionInfo& connection;
  std::int16_t api_key = 0;
  std::int16_t version = 0;
  std::int32_t correlation_id = 0;
  std::string_view client_id;
  // The frame, writable: records are stamped in place before they go to the log.
  MutableBytes frame;
  protocol::Reader& body;
  // The answer: encoded bytes, and one file range per splice of the writer, in order.
  protocol::Writer& response;
  std::vector<log::FileRange>& files;
  RequestScratch& scratch;
  // Given back early by a handler that will wait for long.
  RequestRoom& slot;
  // The connection's earlier requests that have no response yet. Null for a forwarded request.
  RequestPipeline* pipeline = nullptr;
  // Told by a controller's handler: the answer says that this node does not lead, so somebody else is to be asked.
  bool not_controller = false;
  // Null unless the cluster has client quotas. A handler clears it, and `throttle`, for a request that is exempt.
  RequestQuotas* quotas = nullptr;
  // The response states this time, and the connection then reads nothing for as long (KIP-219). Less than 2^31 ms.
  std::chrono::milliseconds throttle{0};
  // The client that authorization and quotas apply to. For a forwarded request it is not the connection's peer.
  const Principal& principal = connection.principal;
  std::string_view client_host = connection.peer_host;

  // The part of the writable frame that `view` points at.
  [[nodiscard]] MutableBytes writable(ByteView view) const;

  // Decodes the body. False: malformed, close the connection.
  template <class Request>
  [[nodiscard]] bool decode_body(Request& request) {
    return decode(body, version, request).has_value();
  }
  // Encodes the answer. `close` if it cannot be carried by the version, which is a bug that must not take the node down.
  template <class Response>
  [[nodiscard]] Disposition answer(Response&& message) {
    if constexpr (requires { message.throttle_time_ms = 0; }) {
      message.throttle_time_ms = static_cast<std::int32_t>(throttle.count());
    } else if constexpr (requires { message.throttle_time_ms; }) {
      if (throttle.count() > 0) return answer(std::remove_cvref_t<Response>{message});
    }
    const auto done = encode(response, version, message);
    if (done) return Disposition::respond;
    note_unencodable(done.error().field, done.error().what);
    return Disposition::close;
  }

 private:
  void note_unencodable(std::string_view field, std::string_view what);
};

[[nodiscard]] constexpr std::int16_t wire(protocol::ErrorCode code) { return static_cast<std::int16_t>(code); }

}  // namespace squall::broker
