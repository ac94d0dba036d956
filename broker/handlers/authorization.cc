#include "broker/handlers/authorization.h"

#include <utility>

#include "broker/handlers/authorized_operations.h"
#include "broker/security/acl/authorizer.h"
#include "core/base/assert.h"
#include "core/protocol/cluster_link.h"

namespace squall::broker {
namespace authorization {
namespace {

AclQuery query_of(const RequestContext& context, AclOperation operation, AclResource resource, std::string_view name) {
  return {
      .principal = context.principal, .host = context.client_host, .operation = operation, .resource = resource, .name = name};
}

Disposition guard(RequestContext& context, const ApiHandler& handler) {
  const Access& access = handler.access;
  const bool on_cluster = access.kind() == Access::Kind::on_cluster;
  const AclQuery query = query_of(context, access.operation(), access.resource(),
                                  on_cluster ? protocol::cluster_resource_name : protocol::acl_wildcard);
  Authorizer& authorizer = *context.apis.authorizer();
  if (!authorizer.is_open(query, context.api_key, context.connection.listener->config.name)) return Disposition::unanswered;
  if (on_cluster && !authorizer.authorize(query, context.api_key)) {
    return handler.refuse(context, protocol::ErrorCode::cluster_authorization_failed);
  }
  return handler.handle(context);
}

}  // namespace

bool check(const RequestContext& context, AclOperation operation, AclResource resource, std::string_view name, Audit audit) {
  Authorizer& authorizer = *context.apis.authorizer();
  const AclQuery query = query_of(context, operation, resource, name);
  return audit == Audit::none ? authorizer.permits(query) : authorizer.authorize(query, context.api_key);
}

bool check_declared(const RequestContext& context, std::string_view name, Audit audit) {
  const ApiHandler* const handler = context.apis.find(context.api_key);
  SQUALL_ASSERT(handler != nullptr && handler->access.kind() == Access::Kind::per_resource, "the API declares a permission");
  return check(context, handler->access.operation(), handler->access.resource(), name, audit);
}

}  // namespace authorization

void enforce_access(ApiTable& table, Authorizer& authorizer) {
  ApiTable guarded;
  for (ApiHandler handler : table.handlers()) {
    const Access::Kind kind = handler.access.kind();
    // Only brokers serve Produce, after the ACLs are loaded, so the most frequent request is spared the indirection.
    if (kind == Access::Kind::on_cluster ||
        (kind == Access::Kind::per_resource && handler.key != protocol::ProduceRequest::api_key)) {
      handler.handle = [inner = handler](RequestContext& context) { return authorization::guard(context, inner); };
    }
    guarded.add(std::move(handler));
  }
  guarded.set_authorizer(authorizer);
  table = std::move(guarded);
}

bool may_create_topic(const RequestContext& context, std::string_view topic) {
  return may_on_cluster(context, AclOperation::create, Audit::none) ||
         may(context, AclOperation::create, AclResource::topic, topic);
}

bool may_write_idempotently(const RequestContext& context) {
  const Authorizer* const authorizer = context.apis.authorizer();
  return authorizer == nullptr ||
         authorizer->permits_some_resource(authorization::query_of(context, AclOperation::write, AclResource::topic, {})) ||
         may_on_cluster(context, AclOperation::idempotent_write);
}

protocol::ErrorCode check_config_access(const RequestContext& context, AclOperation operation, std::int8_t type,
                                        std::string_view name) {
  using protocol::ErrorCode;
  if (ConfigResource{type} == ConfigResource::topic) {
    return may(context, operation, AclResource::topic, name) ? ErrorCode::none : ErrorCode::topic_authorization_failed;
  }
  if (ConfigResource{type} == ConfigResource::group) {
    return may(context, operation, AclResource::group, name) ? ErrorCode::none : ErrorCode::group_authorization_failed;
  }
  if (type == protocol::link_resource_type && operation == AclOperation::alter_configs) operation = AclOperation::alter;
  if (type == protocol::link_report_resource_type) operation = AclOperation::cluster_action;
  return may_on_cluster(context, operation) ? ErrorCode::none : ErrorCode::cluster_authorization_failed;
}

std::int32_t authorized_operations(const RequestContext& context, AclResource resource, std::string_view name) {
  std::int32_t applicable = authorized::on_cluster;
  if (resource == AclResource::topic) applicable = authorized::on_topic;
  if (resource == AclResource::group) applicable = authorized::on_group;
  if (!has_authorizer(context)) return applicable;
  std::int32_t permitted = 0;
  for (std::int8_t code = 0; (applicable >> code) != 0; ++code) {
    const std::int32_t bit = 1 << code;
    if ((applicable & bit) != 0 && may(context, AclOperation{code}, resource, name, Audit::none)) permitted |= bit;
  }
  return permitted;
}

std::int32_t authorized_cluster_operations(const RequestContext& context) {
  if (!may_on_cluster(context, AclOperation::describe)) return 0;
  return authorized_operations(context, AclResource::cluster, protocol::cluster_resource_name);
}

std::uint64_t acl_version(const RequestContext& context) {
  return has_authorizer(context) ? context.apis.authorizer()->version() : 0;
}

}  // namespace squall::broker
