// DescribeClientQuotas (KIP-546), from this broker's copy of the metadata.
#include "broker/handlers/handler.h"
#include "broker/node/metadata_source.h"
#include "raft/controller/quotas.h"

namespace squall::broker {
namespace describe_client_quotas_api {
namespace {

Disposition handle(RequestContext& context, const MetadataSource& metadata) {
  protocol::DescribeClientQuotasRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  auto response = raft::describe_quotas(*metadata.image(), request);
  context.metrics.error(response.error_code);
  return context.answer(response);
}

Disposition refuse(RequestContext& context, protocol::ErrorCode code) {
  protocol::DescribeClientQuotasResponse response;
  response.error_code = wire(code);
  response.error_message = std::nullopt;
  response.entries = std::nullopt;
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace describe_client_quotas_api

ApiHandler describe_client_quotas_handler(const MetadataSource& metadata) {
  return {.key = protocol::DescribeClientQuotasRequest::api_key,
          .min = 0,
          .max = 1,
          .advertised_min = 0,
          .access = Access::on_cluster(AclOperation::describe_configs),
          .handle = bind_handler(&describe_client_quotas_api::handle, metadata),
          .refuse = &describe_client_quotas_api::refuse};
}

}  // namespace squall::broker
