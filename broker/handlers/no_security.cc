// The SASL APIs on a connection without SASL.
#include "broker/handlers/handler.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace squall::broker {
namespace no_security_api {
namespace {

using protocol::ErrorCode;

void fill(const protocol::SaslHandshakeRequest& /*request*/, protocol::SaslHandshakeResponse& response) {
  response.error_code = wire(ErrorCode::illegal_sasl_state);
}

void fill(const protocol::SaslAuthenticateRequest& /*request*/, protocol::SaslAuthenticateResponse& response) {
  response.error_code = wire(ErrorCode::illegal_sasl_state);
  response.error_message = "Squall does not implement SASL. Use security.protocol=PLAINTEXT.";
}

template <class Request>
ApiHandler handler() {
  const auto handle = [](RequestContext& context) {
    Request request;
    if (!context.decode_body(request)) return Disposition::close;
    typename Request::Response response;
    fill(request, response);
    context.metrics.error(response.error_code);
    return context.answer(response);
  };
  return {.key = Request::api_key,
          .min = Request::version_min,
          .max = Request::version_max,
          .advertised_min = Request::version_min,
          .access = Access::anyone(),
          .handle = handle};
}

}  // namespace
}  // namespace no_security_api

void add_security_apis(ApiTable& table) {
  table.add(no_security_api::handler<protocol::SaslHandshakeRequest>());
  table.add(no_security_api::handler<protocol::SaslAuthenticateRequest>());
}

}  // namespace squall::broker
