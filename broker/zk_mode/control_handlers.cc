#include "broker/zk_mode/control_handlers.h"

#include <algorithm>
#include <array>
#include <vector>

#include "broker/broker_state.h"
#include "broker/handlers/controller/controller_handlers.h"
#include "broker/zk_mode/znode_plane.h"
#include "protocol/messages/alter_configs.h"
#include "runtime/deadline.h"

namespace squall::broker {
namespace {

constexpr Duration decision_patience = std::chrono::seconds{30};

template <class Request>
Disposition take_from_controller(RequestContext& context) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();
  const auto response = context.broker.znodes()->take(request);
  context.broker.metrics.error(response.error_code);
  return context.answer(response);
}

template <class Request>
Disposition decide_as_controller(RequestContext& context) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();
  const Instant deadline = runtime::deadline_in(context.broker.world, decision_patience);
  auto decided = context.broker.znodes()->decide(request, deadline);
  typename Request::Response response;
  if (decided) {
    response = std::move(*decided);
  } else {
    response.error_code = wire(decided.error());
  }
  context.broker.metrics.error(response.error_code);
  return context.answer(response);
}

template <class Request>
constexpr ApiHandler control_handler(Disposition (*handle)(RequestContext&), std::int16_t min) {
  return {.key = Request::api_key, .min = min, .max = Request::version_max, .advertised_min = min, .handle = handle};
}

// The versions that name topics by id.
constexpr ApiHandler leader_and_isr_handler =
    control_handler<protocol::LeaderAndIsrRequest>(&take_from_controller<protocol::LeaderAndIsrRequest>, 5);
constexpr ApiHandler stop_replica_handler =
    control_handler<protocol::StopReplicaRequest>(&take_from_controller<protocol::StopReplicaRequest>, 3);
constexpr ApiHandler update_metadata_handler =
    control_handler<protocol::UpdateMetadataRequest>(&take_from_controller<protocol::UpdateMetadataRequest>, 7);
constexpr ApiHandler controlled_shutdown_handler =
    control_handler<protocol::ControlledShutdownRequest>(&decide_as_controller<protocol::ControlledShutdownRequest>, 0);
constexpr ApiHandler znode_alter_partition_handler =
    control_handler<protocol::AlterPartitionRequest>(&decide_as_controller<protocol::AlterPartitionRequest>, 2);

constexpr std::array<const ApiHandler*, 5> control_handlers{&leader_and_isr_handler, &stop_replica_handler,
                                                            &update_metadata_handler, &controlled_shutdown_handler,
                                                            &znode_alter_partition_handler};

// Of what a KRaft broker hands on to its controller: any broker writes the znodes, or asks the active controller.
constexpr std::array decided_keys{protocol::CreateTopicsRequest::api_key,
                                  protocol::DeleteTopicsRequest::api_key,
                                  protocol::CreatePartitionsRequest::api_key,
                                  protocol::ElectLeadersRequest::api_key,
                                  protocol::AlterConfigsRequest::api_key,
                                  protocol::IncrementalAlterConfigsRequest::api_key,
                                  protocol::AlterPartitionReassignmentsRequest::api_key,
                                  protocol::ListPartitionReassignmentsRequest::api_key};

std::vector<const ApiHandler*> all_handlers() {
  std::vector<const ApiHandler*> handlers{control_handlers.begin(), control_handlers.end()};
  for (const ApiHandler* const handler : api_handlers(ListenerKind::broker)) {
    if (!is_forwarded(handler->key) || std::ranges::find(decided_keys, handler->key) != decided_keys.end())
      handlers.push_back(handler);
  }
  std::ranges::sort(handlers, {}, &ApiHandler::key);
  return handlers;
}

}  // namespace

std::span<const ApiHandler* const> znode_api_handlers() {
  static const std::vector<const ApiHandler*> made = all_handlers();
  return made;
}

const ApiHandler* find_znode_handler(std::int16_t key) {
  const auto handlers = znode_api_handlers();
  const auto found = std::ranges::lower_bound(handlers, key, {}, &ApiHandler::key);
  return found != handlers.end() && (*found)->key == key ? *found : nullptr;
}

bool is_control(std::int16_t key) {
  return std::ranges::any_of(control_handlers, [key](const ApiHandler* handler) { return handler->key == key; });
}

}  // namespace squall::broker
