// How handlers check permissions. Without an authorizer each check is one comparison, and succeeds.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/network/api_table.h"

namespace squall::broker {

// Puts the table's handlers behind their declared Access. Until the ACLs are loaded, a request that needs one closes the
// connection: clients retry that, whereas an authorization error is final.
void enforce_access(ApiTable& table, Authorizer& authorizer);

inline constexpr std::string_view no_authorizer_message = "No authorizer is configured. Set authorizer.class.name.";

// `none` is for listings, and for the first of two alternative permissions.
enum class Audit : std::uint8_t { denials, none };

namespace authorization {
[[nodiscard]] bool check(const RequestContext& context, AclOperation operation, AclResource resource, std::string_view name,
                         Audit audit);
[[nodiscard]] bool check_declared(const RequestContext& context, std::string_view name, Audit audit);
}  // namespace authorization

[[nodiscard]] inline bool has_authorizer(const RequestContext& context) { return context.apis.authorizer() != nullptr; }

// Checks the permission that the API declares, on the resource `name`.
[[nodiscard]] inline bool may_access(const RequestContext& context, std::string_view name, Audit audit = Audit::denials) {
  return !has_authorizer(context) || authorization::check_declared(context, name, audit);
}

// These check a further permission.
[[nodiscard]] inline bool may(const RequestContext& context, AclOperation operation, AclResource resource,
                              std::string_view name, Audit audit = Audit::denials) {
  return !has_authorizer(context) || authorization::check(context, operation, resource, name, audit);
}
[[nodiscard]] inline bool may_on_cluster(const RequestContext& context, AclOperation operation, Audit audit = Audit::denials) {
  return may(context, operation, AclResource::cluster, protocol::cluster_resource_name, audit);
}
[[nodiscard]] bool may_create_topic(const RequestContext& context, std::string_view topic);
// IdempotentWrite on the cluster, or Write on any topic (KIP-679).
[[nodiscard]] bool may_write_idempotently(const RequestContext& context);
// The error for the settings of a resource, or none. `type` is a ConfigResource as it came on the wire.
[[nodiscard]] protocol::ErrorCode check_config_access(const RequestContext& context, AclOperation operation, std::int8_t type,
                                                      std::string_view name);

// The operations that the client may perform on a topic, a group or the cluster, as a bit for each (KIP-430).
[[nodiscard]] std::int32_t authorized_operations(const RequestContext& context, AclResource resource, std::string_view name);
// Those on the cluster, which are disclosed only with Describe.
[[nodiscard]] std::int32_t authorized_cluster_operations(const RequestContext& context);

// Changes whenever a decision may have changed; 0 without an authorizer.
[[nodiscard]] std::uint64_t acl_version(const RequestContext& context);

// ApiHandler::refuse for a response with one error code.
template <class Request>
[[nodiscard]] Disposition refuse_request(RequestContext& context, protocol::ErrorCode code) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  typename Request::Response response;
  response.error_code = wire(code);
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace squall::broker
