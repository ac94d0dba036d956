// Envelope (KIP-590): a client's request as a broker hands it on. The answer is the inner one's bytes, with its header.
//
// While this node is not the active controller the envelope itself is answered with NOT_CONTROLLER, and the broker asks again
// elsewhere: the client never hears of it.
#include "core/protocol/messages/envelope.h"

#include "broker/control/control_plane.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/controller/controller_handlers.h"
#include "core/base/ip_address.h"
#include "core/protocol/api.h"
#include "core/protocol/request.h"

namespace squall::broker {
namespace {

using protocol::ErrorCode;

const ApiHandler* inner_handler(const ApiTable& apis, const protocol::RequestHeader& header) {
  const ApiHandler* handler = apis.find(header.request_api_key);
  const std::int16_t version = header.request_api_version;
  return handler != nullptr && version >= handler->min && version <= handler->max ? handler : nullptr;
}

}  // namespace

ControllerResult<ByteBuffer> ForwardedRequests::serve(const ConnectionInfo& connection, MutableBytes frame) const {
  if (!control.is_active_controller()) return std::unexpected(ErrorCode::not_controller);
  protocol::Reader reader{frame};
  protocol::RequestHeader header;
  if (!protocol::decode_request_header(reader, header)) return std::unexpected(ErrorCode::invalid_request);
  const ApiHandler* handler = inner_handler(apis, header);
  if (handler == nullptr) return std::unexpected(ErrorCode::unsupported_version);
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  writer.integer<std::int32_t>(header.correlation_id);
  if (protocol::response_header_version(header.request_api_key, header.request_api_version) > 0) writer.unsigned_varint(0);
  std::vector<log::FileRange> files;
  RequestScratch scratch;
  RequestRoom no_slot;
  ConnectionMetrics inner_metrics{world, metrics};
  inner_metrics.begin_forwarded_request(header.request_api_key);
  RequestContext inner{.world = world,
                       .metrics = inner_metrics,
                       .apis = apis,
                       .connection = connection,
                       .api_key = header.request_api_key,
                       .version = header.request_api_version,
                       .correlation_id = header.correlation_id,
                       .client_id = header.client_id ? std::string_view{*header.client_id} : std::string_view{},
                       .frame = frame,
                       .body = reader,
                       .response = writer,
                       .files = files,
                       .scratch = scratch,
                       .slot = no_slot};
  metrics.requests(inner.api_key).add();
  const Disposition disposition = handler->handle(inner);
  if (inner.not_controller || disposition == Disposition::unanswered) return std::unexpected(ErrorCode::not_controller);
  if (disposition != Disposition::respond) return std::unexpected(ErrorCode::invalid_request);
  writer.finish();
  return bytes;
}

namespace {

ControllerResult<ByteBuffer> serve_for_client(const RequestContext& context, const ForwardedRequests& forwarded,
                                              protocol::EnvelopeRequest& request) {
  auto principal = request.request_principal ? decode_principal(*request.request_principal) : std::nullopt;
  if (!principal && context.apis.authorizer() == nullptr) principal.emplace();
  if (!principal) return std::unexpected(ErrorCode::principal_deserialization_failure);
  // Simulated clients have a name instead of an address.
  const ByteView address = request.client_host_address;
  const ConnectionInfo client{.id = context.connection.id,
                              .peer_host = ip_address_text(address).value_or(std::string{as_text(address)}),
                              .listener = context.connection.listener,
                              .principal = std::move(*principal)};
  return forwarded.serve(client, request.request_data);
}

Disposition handle_envelope(RequestContext& context, const ForwardedRequests& forwarded) {
  protocol::EnvelopeRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();
  auto served = serve_for_client(context, forwarded, request);
  protocol::EnvelopeResponse response;
  response.error_code = wire(served ? ErrorCode::none : served.error());
  response.response_data = std::nullopt;
  if (served) response.response_data = std::move(*served);
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace

ApiHandler envelope_handler(const ForwardedRequests& forwarded) {
  return {.key = 58,
          .min = 0,
          .max = 0,
          .advertised_min = 0,
          .access = Access::on_cluster(AclOperation::cluster_action),
          .handle = bind_handler(&handle_envelope, forwarded),
          .refuse = &refuse_request<protocol::EnvelopeRequest>};
}

}  // namespace squall::broker
