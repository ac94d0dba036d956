#include "broker/handlers/forwarding.h"

#include <algorithm>

#include "broker/control/control_plane.h"
#include "core/protocol/api.h"
#include "core/protocol/request.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

// What is before the body of an answer: the correlation id, and the tags of a flexible header.
std::size_t header_bytes(const RequestContext& context) {
  return protocol::response_header_version(context.api_key, context.version) > 0 ? 5 : 4;
}

// The client is throttled for the longer of the controller's time and this broker's. Every forwarded response but
// DescribeQuorum's begins with that field.
void relay_response(RequestContext& context, ByteView body) {
  constexpr std::int16_t describe_quorum = 55;
  if (context.api_key != describe_quorum && body.size() >= sizeof(std::int32_t)) {
    context.throttle = std::max(context.throttle, std::chrono::milliseconds{load_be<std::int32_t>(body.data())});
    context.response.integer(static_cast<std::int32_t>(context.throttle.count()));
    body = body.subspan(sizeof(std::int32_t));
  }
  context.response.raw(body);
}

}  // namespace

Disposition forward_to_controller(RequestContext& context, const BrokerConfig& config, ControlPlane& control,
                                  const ApiHandler& handler) {
  // Where there are znodes, any broker writes them, until a quorum does.
  if (!control.forwards_requests()) return handler.handle(context);
  context.slot.release();
  // Most clients wait for 30 s.
  const Duration patience = std::max<Duration>(std::chrono::seconds{30}, config.milliseconds("request.timeout.ms"));
  const Instant deadline = runtime::deadline_in(context.world, patience);
  const auto answer = control.forward(context.frame, context.principal, as_bytes(context.client_host), deadline);
  if (!answer || answer->size() < header_bytes(context)) {
    const protocol::ErrorCode why = answer ? protocol::ErrorCode::unknown_server_error : answer.error();
    // Who the controller is, or that there is none, is no matter of the client's.
    const bool nobody = why == protocol::ErrorCode::not_controller;
    return handler.refuse == nullptr ? Disposition::close
                                     : handler.refuse(context, nobody ? protocol::ErrorCode::request_timed_out : why);
  }
  relay_response(context, ByteView{*answer}.subspan(header_bytes(context)));
  return Disposition::respond;
}

ControllerResult<protocol::CreateTopicsResponse> create_topics_as_client(const RequestContext& context, ControlPlane& control,
                                                                         const protocol::CreateTopicsRequest& request,
                                                                         Instant deadline) {
  constexpr std::int16_t version = 7;
  constexpr std::size_t response_header_bytes = 5;
  protocol::RequestHeader header;
  header.request_api_key = protocol::CreateTopicsRequest::api_key;
  header.request_api_version = version;
  header.client_id = std::string{context.client_id};
  ByteBuffer frame;
  protocol::Writer writer{frame};
  if (!encode(writer, protocol::request_header_version(header.request_api_key, version), header) ||
      !encode(writer, version, request)) {
    return std::unexpected(protocol::ErrorCode::invalid_request);
  }
  writer.finish();
  const auto answer = control.forward(frame, context.principal, as_bytes(context.client_host), deadline);
  if (!answer) return std::unexpected(answer.error());
  protocol::Reader reader{ByteView{*answer}.subspan(std::min(response_header_bytes, answer->size()))};
  protocol::CreateTopicsResponse response;
  if (!decode(reader, version, response)) return std::unexpected(protocol::ErrorCode::unknown_server_error);
  return response;
}

}  // namespace squall::broker
