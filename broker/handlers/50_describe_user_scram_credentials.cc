// DescribeUserScramCredentials (KIP-554), from this node's metadata image.
#include "broker/handlers/handler.h"
#include "broker/node/metadata_source.h"
#include "raft/controller/scram_credentials.h"

namespace squall::broker {
namespace describe_scram_api {
namespace {

using Request = protocol::DescribeUserScramCredentialsRequest;

Disposition handle(RequestContext& context, const MetadataSource& metadata) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  auto response = raft::describe_scram_credentials(*metadata.image(), request);
  for (const auto& result : response.results) context.metrics.error(result.error_code);
  return context.answer(response);
}

Disposition refuse(RequestContext& context, protocol::ErrorCode code) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  Request::Response response;
  response.error_code = wire(code);
  response.error_message = std::nullopt;
  // Like Kafka: one result per requested user, without the name.
  response.results.resize(request.users ? request.users->size() : 0);
  for (auto& result : response.results) {
    result.error_code = wire(code);
    result.error_message = std::nullopt;
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace describe_scram_api

ApiHandler describe_user_scram_credentials_handler(const MetadataSource& metadata) {
  return {.key = describe_scram_api::Request::api_key,
          .min = 0,
          .max = 0,
          .advertised_min = 0,
          .access = Access::on_cluster(AclOperation::describe),
          .handle = bind_handler(&describe_scram_api::handle, metadata),
          .refuse = &describe_scram_api::refuse};
}

}  // namespace squall::broker
