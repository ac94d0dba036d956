// The SASL and ACL APIs. Squall has neither authentication nor an authorizer, and returns the errors of a Kafka broker on which
// they are not configured.
#include "broker/handlers/handler.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/describe_acls.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace squall::broker {
namespace no_security_api {
namespace {

using protocol::ErrorCode;

template <class Result>
Result without_authorizer() {
  Result result;
  result.error_code = wire(ErrorCode::security_disabled);
  result.error_message = "Squall does not implement ACLs.";
  return result;
}

void fill(const protocol::SaslHandshakeRequest& /*request*/, protocol::SaslHandshakeResponse& response) {
  response.error_code = wire(ErrorCode::illegal_sasl_state);
}

void fill(const protocol::SaslAuthenticateRequest& /*request*/, protocol::SaslAuthenticateResponse& response) {
  response.error_code = wire(ErrorCode::illegal_sasl_state);
  response.error_message = "Squall does not implement SASL. Use security.protocol=PLAINTEXT.";
}

void fill(const protocol::DescribeAclsRequest& /*request*/, protocol::DescribeAclsResponse& response) {
  response = without_authorizer<protocol::DescribeAclsResponse>();
}

void fill(const protocol::CreateAclsRequest& request, protocol::CreateAclsResponse& response) {
  response.results.assign(request.creations.size(), without_authorizer<protocol::CreateAclsResponse::AclCreationResult>());
}

void fill(const protocol::DeleteAclsRequest& request, protocol::DeleteAclsResponse& response) {
  response.filter_results.assign(request.filters.size(),
                                 without_authorizer<protocol::DeleteAclsResponse::DeleteAclsFilterResult>());
}

template <class Request>
ApiHandler handler() {
  const auto handle = [](RequestContext& context) {
    Request request;
    if (!context.decode_body(request)) return Disposition::close;
    typename Request::Response response;
    fill(request, response);
    if constexpr (requires { response.error_code; }) {
      context.metrics.error(response.error_code);
    } else {
      context.metrics.error(wire(ErrorCode::security_disabled));
    }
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
  table.add(no_security_api::handler<protocol::DescribeAclsRequest>());
  table.add(no_security_api::handler<protocol::CreateAclsRequest>());
  table.add(no_security_api::handler<protocol::DeleteAclsRequest>());
}

}  // namespace squall::broker
