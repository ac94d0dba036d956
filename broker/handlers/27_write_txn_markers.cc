// WriteTxnMarkers: from a transaction coordinator, or from an operator who aborts a hanging transaction (KIP-664).
#include "broker/handlers/authorization.h"
#include "broker/handlers/handler.h"
#include "broker/participant/marker_writer.h"

namespace squall::broker {
namespace write_txn_markers_api {
namespace {

protocol::WriteTxnMarkersResponse denial_of(const protocol::WriteTxnMarkersRequest& request) {
  protocol::WriteTxnMarkersResponse response;
  for (const auto& marker : request.markers) {
    auto& result = response.markers.emplace_back();
    result.producer_id = marker.producer_id;
    for (const auto& topic : marker.topics) {
      auto& results = result.topics.emplace_back();
      results.name = topic.name;
      for (const std::int32_t index : topic.partition_indexes) {
        results.partitions.push_back({index, wire(protocol::ErrorCode::cluster_authorization_failed)});
      }
    }
  }
  return response;
}

Disposition handle(RequestContext& context, MarkerWriter& markers) {
  protocol::WriteTxnMarkersRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.park(context.frame.size());
  const bool permitted =
      may_on_cluster(context, AclOperation::alter, Audit::none) || may_access(context, protocol::cluster_resource_name);
  const protocol::WriteTxnMarkersResponse response = permitted ? markers.write(request) : denial_of(request);
  for (const auto& marker : response.markers) {
    for (const auto& topic : marker.topics) {
      for (const auto& partition : topic.partitions) context.metrics.error(partition.error_code);
    }
  }
  return context.answer(response);
}

}  // namespace
}  // namespace write_txn_markers_api

ApiHandler write_txn_markers_handler(MarkerWriter& markers) {
  return {.key = 27,
          .min = 1,
          .max = 2,
          .advertised_min = 1,
          .access = Access::per_resource(AclOperation::cluster_action, AclResource::cluster),
          .handle = bind_handler(&write_txn_markers_api::handle, markers)};
}

}  // namespace squall::broker
