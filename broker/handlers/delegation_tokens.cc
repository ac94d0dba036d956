// The delegation token APIs (KIP-48), with the responses of a Kafka node that has no delegation.token.secret.key. Clients that
// infer a broker's release from ApiVersions need them to be listed.
#include <algorithm>

#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "core/protocol/messages/create_delegation_token.h"
#include "core/protocol/messages/describe_delegation_token.h"
#include "core/protocol/messages/expire_delegation_token.h"
#include "core/protocol/messages/renew_delegation_token.h"

namespace squall::broker {
namespace delegation_token_api {
namespace {

using protocol::ErrorCode;

// Only an authenticated client learns that tokens are disabled. A forwarding broker has checked that.
ErrorCode common_error(const RequestContext& context) {
  const bool is_forwarded = context.pipeline == nullptr;
  const bool is_authenticated =
      is_forwarded || uses_sasl(context.connection.listener->config.protocol) || context.principal != Principal{};
  return is_authenticated ? ErrorCode::delegation_token_auth_disabled : ErrorCode::delegation_token_request_not_allowed;
}

template <class Request>
Disposition handle(RequestContext& context) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  typename Request::Response response;
  response.error_code = wire(common_error(context));
  if constexpr (requires { response.expiry_timestamp_ms; }) response.expiry_timestamp_ms = -1;
  context.metrics.error(response.error_code);
  return context.answer(response);
}

ErrorCode creation_error(const RequestContext& context, const protocol::CreateDelegationTokenRequest& request,
                         const Principal& owner) {
  const ErrorCode error = common_error(context);
  if (error == ErrorCode::delegation_token_request_not_allowed) return error;
  if (owner != context.principal && !may_access(context, owner.to_string()))
    return ErrorCode::delegation_token_authorization_failed;
  const bool has_invalid_renewer =
      std::ranges::any_of(request.renewers, [](const auto& one) { return one.principal_type != "User"; });
  return has_invalid_renewer && context.connection.listener->kind == ListenerKind::broker ? ErrorCode::invalid_principal_type
                                                                                          : error;
}

Disposition create(RequestContext& context) {
  protocol::CreateDelegationTokenRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  Principal owner{.type = request.owner_principal_type.value_or(""), .name = request.owner_principal_name.value_or("")};
  if (owner.name.empty()) owner = context.principal;
  protocol::CreateDelegationTokenResponse response;
  response.error_code = wire(creation_error(context, request, owner));
  response.principal_type = owner.type;
  response.principal_name = owner.name;
  constexpr std::int16_t first_with_requester = 3;
  if (context.version >= first_with_requester) {
    response.token_requester_principal_type = context.principal.type;
    response.token_requester_principal_name = context.principal.name;
  }
  response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = -1;
  context.metrics.error(response.error_code);
  return context.answer(response);
}

template <class Request>
ApiHandler handler(Access access = Access::anyone(), Disposition (*function)(RequestContext&) = &handle<Request>) {
  return {.key = Request::api_key,
          .min = Request::version_min,
          .max = Request::version_max,
          .advertised_min = Request::version_min,
          .access = access,
          .handle = function};
}

}  // namespace
}  // namespace delegation_token_api

void add_delegation_token_apis(ApiTable& table) {
  using delegation_token_api::handler;
  table.add(handler<protocol::CreateDelegationTokenRequest>(
      Access::per_resource(AclOperation::create_tokens, AclResource::user), &delegation_token_api::create));
  table.add(handler<protocol::RenewDelegationTokenRequest>());
  table.add(handler<protocol::ExpireDelegationTokenRequest>());
  table.add(handler<protocol::DescribeDelegationTokenRequest>());
}

}  // namespace squall::broker
