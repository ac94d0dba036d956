// The five APIs with which other brokers use this broker's share coordinator.
#include "broker/share/handlers/share_handlers.h"

namespace squall::broker::share {
namespace {

template <class Request>
void add_state_api(ApiTable& table, ShareParts& parts) {
  const auto handle = [](RequestContext& context, ShareParts& own, const Request& request) {
    context.slot.park(context.frame.size());
    auto response = own.coordinator.serve(request);
    for_each_state_partition(response.results,
                             [&](Uuid /*topic*/, const auto& result) { context.metrics.error(result.error_code); });
    return response;
  };
  const auto reject = [](const Request& request, const Rejection& why) { return state_response_to(request, why.error); };
  add_share_api<Request>(table, parts, {Access::on_cluster(AclOperation::cluster_action), handle, reject, false});
}

}  // namespace

void add_state_apis(ApiTable& table, ShareParts& parts) {
  add_state_api<protocol::InitializeShareGroupStateRequest>(table, parts);
  add_state_api<protocol::ReadShareGroupStateRequest>(table, parts);
  add_state_api<protocol::WriteShareGroupStateRequest>(table, parts);
  add_state_api<protocol::DeleteShareGroupStateRequest>(table, parts);
  add_state_api<protocol::ReadShareGroupStateSummaryRequest>(table, parts);
}

}  // namespace squall::broker::share
