#include "broker/zk_mode/control_handlers.h"

#include <algorithm>
#include <array>
#include <vector>

#include "broker/zk_mode/znode_plane.h"
#include "broker/zk_mode/zookeeper_plane.h"
#include "core/protocol/messages/alter_configs.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/sasl_authenticate.h"
#include "core/protocol/messages/sasl_handshake.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

constexpr Duration decision_patience = std::chrono::seconds{30};

template <class Request>
Disposition take_from_controller(RequestContext& context, ZooKeeperPlane& plane) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();
  const auto response = plane.znodes().take(request, context.connection.id);
  if (!response) return Disposition::close;
  context.metrics.error(response->error_code);
  return context.answer(*response);
}

template <class Request>
Disposition decide_as_controller(RequestContext& context, ZooKeeperPlane& plane) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();
  const Instant deadline = runtime::deadline_in(context.world, decision_patience);
  auto decided = plane.znodes().decide(request, deadline);
  typename Request::Response response;
  if (decided) {
    response = std::move(*decided);
  } else {
    response.error_code = wire(decided.error());
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

template <class Request>
ApiHandler control_handler(Disposition (*handle)(RequestContext&, ZooKeeperPlane&), ZooKeeperPlane& plane, std::int16_t min) {
  return {.key = Request::api_key,
          .min = min,
          .max = Request::version_max,
          .advertised_min = min,
          .access = Access::anyone(),  // ZooKeeper mode has no authorizer

          .handle = bind_handler(handle, plane)};
}

// Of what a KRaft broker hands on to its controller: any broker writes the znodes, or asks the active controller.
constexpr std::array decided_keys{protocol::CreateTopicsRequest::api_key,
                                  protocol::DeleteTopicsRequest::api_key,
                                  protocol::CreatePartitionsRequest::api_key,
                                  protocol::ElectLeadersRequest::api_key,
                                  protocol::AlterConfigsRequest::api_key,
                                  protocol::IncrementalAlterConfigsRequest::api_key,
                                  protocol::AlterPartitionReassignmentsRequest::api_key,
                                  protocol::ListPartitionReassignmentsRequest::api_key};

}  // namespace

bool is_decided_in_zookeeper_mode(std::int16_t key) { return std::ranges::find(decided_keys, key) != decided_keys.end(); }

void add_control_apis(ApiTable& table, ZooKeeperPlane& plane) {
  using namespace protocol;
  std::vector<std::int16_t> startup_keys{ApiVersionsRequest::api_key, SaslHandshakeRequest::api_key,
                                         SaslAuthenticateRequest::api_key};
  const auto add = [&](ApiHandler handler) {
    startup_keys.push_back(handler.key);
    table.add(std::move(handler));
  };
  // The versions that name topics by id.
  add(control_handler<LeaderAndIsrRequest>(&take_from_controller<LeaderAndIsrRequest>, plane, 5));
  add(control_handler<StopReplicaRequest>(&take_from_controller<StopReplicaRequest>, plane, 3));
  add(control_handler<UpdateMetadataRequest>(&take_from_controller<UpdateMetadataRequest>, plane, 7));
  add(control_handler<ControlledShutdownRequest>(&decide_as_controller<ControlledShutdownRequest>, plane, 0));
  add(control_handler<AlterPartitionRequest>(&decide_as_controller<AlterPartitionRequest>, plane, 2));
  table.set_startup_apis(std::move(startup_keys));
}

}  // namespace squall::broker
