// The APIs of share groups. Each row states an API's versions, its permission, and its response for one error.
#pragma once

#include "broker/handlers/authorization.h"
#include "broker/share/share_parts.h"

namespace squall::broker::share {

void add_group_apis(ApiTable& table, ShareParts& parts);
void add_record_apis(ApiTable& table, ShareParts& parts);
void add_state_apis(ApiTable& table, ShareParts& parts);
void add_offset_apis(ApiTable& table, ShareParts& parts);

template <class Request>
struct ShareApi {
  using Response = typename Request::Response;

  Access access;
  Response (*handle)(RequestContext& context, ShareParts& parts, const Request& request);
  Response (*reject)(const Request& request, const Rejection& why);
  bool needs_feature = true;  // share.version must be at least 1
};

// For a response with one error code.
template <class Request>
typename Request::Response reject_whole(const Request& /*request*/, const Rejection& why) {
  typename Request::Response response;
  response.error_code = wire(why.error);
  if (!why.message.empty()) response.error_message = why.message;
  return response;
}

template <class Request>
void add_share_api(ApiTable& table, ShareParts& parts, const ShareApi<Request>& api) {
  const auto respond = [](RequestContext& context, const auto& build) {
    Request request;
    if (!context.decode_body(request)) return Disposition::close;
    auto response = build(request);
    if constexpr (requires { response.error_code; }) context.metrics.error(response.error_code);
    return context.answer(response);
  };
  const auto handle = [&parts, api, respond](RequestContext& context) {
    return respond(context, [&](const Request& request) {
      if (!api.needs_feature || parts.node.is_enabled()) return api.handle(context, parts, request);
      return api.reject(request, {protocol::ErrorCode::unsupported_version,
                                  "Share groups are not enabled. Run kafka-features.sh upgrade --feature share.version=1."});
    });
  };
  const auto refuse = [api, respond](RequestContext& context, protocol::ErrorCode code) {
    return respond(context, [&](const Request& request) { return api.reject(request, {code}); });
  };
  table.add({Request::api_key, Request::version_min, Request::version_max, Request::version_min, api.access, handle, refuse});
}

}  // namespace squall::broker::share
