// DescribeAcls: the ACLs that match a filter, as this node knows them.
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/node/metadata_source.h"
#include "raft/controller/acls.h"

namespace squall::broker {
namespace describe_acls_api {
namespace {

Disposition handle(RequestContext& context, const MetadataSource& metadata) {
  protocol::DescribeAclsRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::DescribeAclsResponse response;
  if (has_authorizer(context)) {
    response = raft::describe_acls(*metadata.image(), request);
  } else {
    response.error_code = wire(protocol::ErrorCode::security_disabled);
    response.error_message = std::string{no_authorizer_message};
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace describe_acls_api

ApiHandler describe_acls_handler(const MetadataSource& metadata) {
  return {.key = 29,
          .min = 1,
          .max = 3,
          .advertised_min = 1,
          .access = Access::on_cluster(AclOperation::describe),
          .handle = bind_handler(&describe_acls_api::handle, metadata),
          .refuse = &refuse_request<protocol::DescribeAclsRequest>};
}

}  // namespace squall::broker
