// SaslHandshake and SaslAuthenticate outside a login: on a listener without SASL, or on an authenticated connection that may
// not re-authenticate now. A login itself is served by the connection's gate (broker/security/sasl/sasl_gate.h).
#include "broker/handlers/handler.h"
#include "core/protocol/messages/sasl_authenticate.h"
#include "core/protocol/messages/sasl_handshake.h"

namespace squall::broker {
namespace sasl_api {
namespace {

template <class Request>
Disposition refuse(RequestContext& context, protocol::ErrorCode code) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  typename Request::Response response;
  response.error_code = wire(code);
  if constexpr (requires { response.error_message; }) {
    response.error_message = uses_sasl(context.connection.listener->config.protocol)
                                 ? "SaslAuthenticate request received after successful authentication"
                                 : "This listener does not use SASL. Use security.protocol=PLAINTEXT or SSL.";
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

template <class Request>
ApiHandler handler() {
  return {.key = Request::api_key,
          .min = Request::version_min,
          .max = Request::version_max,
          .advertised_min = Request::version_min,
          .access = Access::anyone(),
          .handle = [](RequestContext& context) { return refuse<Request>(context, protocol::ErrorCode::illegal_sasl_state); },
          .refuse = &refuse<Request>};
}

}  // namespace
}  // namespace sasl_api

void add_security_apis(ApiTable& table) {
  table.add(sasl_api::handler<protocol::SaslHandshakeRequest>());
  table.add(sasl_api::handler<protocol::SaslAuthenticateRequest>());
}

}  // namespace squall::broker
