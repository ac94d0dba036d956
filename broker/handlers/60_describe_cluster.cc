// DescribeCluster, for admin clients: on a broker's listener the brokers, on a controller's the voters of the quorum (KIP-919).
#include <fmt/format.h>

#include "broker/control/quorum_member.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/cluster_nodes.h"
#include "broker/handlers/handler.h"
#include "broker/node/metadata_source.h"
#include "core/protocol/messages/describe_cluster.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/quorum_node.h"

namespace squall::broker {
namespace describe_cluster_api {
namespace {

using protocol::ErrorCode;

constexpr std::int8_t broker_endpoints = 1;
constexpr std::int8_t controller_endpoints = 2;

std::string_view name_of(std::int8_t type) { return type == broker_endpoints ? "BROKER" : "CONTROLLER"; }

void describe_brokers(const RequestContext& context, NodeId self, const MetadataImage& image,
                      const protocol::DescribeClusterRequest& request, protocol::DescribeClusterResponse& response) {
  constexpr std::int16_t first_with_fenced = 2;
  const bool with_fenced = context.version >= first_with_fenced && request.include_fenced_brokers;
  for (const ClusterNode& known : cluster_nodes(image, context.connection.listener->config.name, with_fenced)) {
    auto& node = response.brokers.emplace_back();
    node.broker_id = known.id.value();
    node.host = known.endpoint->host;
    node.port = known.endpoint->port;
    node.rack = known.broker->rack;
    node.is_fenced = known.broker->fenced;
    // Any listed broker does: it hands on what is the controller's.
    if (known.id == self || (response.controller_id < 0 && !node.is_fenced)) response.controller_id = node.broker_id;
  }
}

void describe_voters(const raft::Quorum& quorum, protocol::DescribeClusterResponse& response) {
  response.controller_id = quorum.leader().value();
  for (const raft::Voter& voter : quorum.voters().voters()) {
    if (voter.endpoints.empty()) continue;
    auto& node = response.brokers.emplace_back();
    node.broker_id = voter.key.id.value();
    node.host = voter.endpoints.front().host;
    node.port = voter.endpoints.front().port;
    node.rack = std::nullopt;
  }
}

Disposition handle(RequestContext& context, const BrokerConfig& config, const NodeIdentity& identity,
                   const MetadataSource& metadata, const QuorumMember& member) {
  const bool is_broker = context.connection.listener->kind == ListenerKind::broker;
  // Every client may learn of the brokers, but only an operator of the controllers.
  if (!is_broker && !may_on_cluster(context, AclOperation::alter)) {
    return refuse_request<protocol::DescribeClusterRequest>(context, ErrorCode::cluster_authorization_failed);
  }
  protocol::DescribeClusterRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::DescribeClusterResponse response;
  response.cluster_id = identity.cluster_id;
  response.controller_id = -1;
  response.error_message = std::nullopt;
  response.endpoint_type = is_broker ? broker_endpoints : controller_endpoints;
  if (request.endpoint_type != broker_endpoints && request.endpoint_type != controller_endpoints) {
    response.error_code = wire(ErrorCode::unsupported_endpoint_type);
    response.error_message = fmt::format("Unsupported endpoint type {}", request.endpoint_type);
  } else if (request.endpoint_type != response.endpoint_type) {
    response.error_code = wire(ErrorCode::mismatched_endpoint_type);
    response.error_message = fmt::format("The request was sent to an endpoint of type {}, but we wanted an endpoint of type {}",
                                         name_of(response.endpoint_type), name_of(request.endpoint_type));
  } else if (is_broker) {
    describe_brokers(context, config.node_id, *metadata.image(), request, response);
  } else {
    describe_voters(member.quorum().core(), response);
  }
  if (!is_broker && context.version == 0) {  // this version has neither endpoint types nor their errors
    response.error_code = wire(ErrorCode::invalid_request);
    response.endpoint_type = broker_endpoints;
  }
  if (request.include_cluster_authorized_operations && response.error_code == 0) {
    response.cluster_authorized_operations = authorized_cluster_operations(context);
  }
  return context.answer(response);
}

}  // namespace
}  // namespace describe_cluster_api

ApiHandler describe_cluster_handler(const BrokerConfig& config, const NodeIdentity& identity, const MetadataSource& metadata,
                                    const QuorumMember& member) {
  return {.key = 60,
          .min = 0,
          .max = 2,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::cluster),
          .handle = bind_handler(&describe_cluster_api::handle, config, identity, metadata, member)};
}

}  // namespace squall::broker
