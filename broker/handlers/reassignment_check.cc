#include "broker/handlers/reassignment_check.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "broker/handlers/authorization.h"
#include "broker/handlers/serve_instead.h"
#include "broker/partition/topic_lookup.h"
#include "core/client/connection.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/list_offsets.h"

namespace squall::broker {
namespace reassignment_check {
namespace {

using Request = protocol::AlterPartitionReassignmentsRequest;
using Names = std::set<std::pair<std::string, std::int32_t>>;

// Empty if the request removes no replica that may be complete, or waits for a new one to copy the log.
std::vector<NodeId> remaining_replicas(const raft::PartitionImage& state, const Request::ReassignablePartition& wanted) {
  std::vector<NodeId> remaining;
  bool removes = false;
  for (const NodeId id : state.replicas) {
    const bool is_added = state.adding_replicas().contains(id);
    if (is_added && !state.in_sync_replicas.contains(id)) continue;
    const bool remains = wanted.replicas ? std::ranges::count(*wanted.replicas, id.value()) > 0 : !is_added;
    if (remains) remaining.push_back(id);
    removes = removes || !remains;
  }
  // A cancellation does not wait for a replica to catch up.
  const auto lags = [&](NodeId id) {
    return !state.in_sync_replicas.contains(id) && !state.eligible_leader_replicas().contains(id);
  };
  if (!wanted.replicas && !std::ranges::all_of(remaining, lags)) std::erase_if(remaining, lags);
  const bool adds = wanted.replicas && wanted.replicas->size() > remaining.size();
  return removes && !adds ? remaining : std::vector<NodeId>{};
}

// A search for the highest timestamp passes every local segment, and fails at a damaged one.
Names query_damage(runtime::World& world, const BrokerConfig& config, const BrokerImage* broker, const Names& names,
                   Instant deadline) {
  const BrokerEndpointImage* const address = broker == nullptr ? nullptr : endpoint_of(*broker, config.inter_broker_listener);
  if (address == nullptr || broker->fenced || names.empty()) return {};
  protocol::ListOffsetsRequest request;
  request.replica_id = debugging_replica_id;
  for (const auto& [topic, index] : names) {
    if (request.topics.empty() || request.topics.back().name != topic) request.topics.emplace_back().name = topic;
    request.topics.back().partitions.push_back({.partition_index = index, .timestamp = INT64_MAX});
  }
  client::ConnectionOptions options;
  options.client_id = fmt::format("broker-{}-scrubber", config.node_id);
  options.security = config.inter_broker_security;
  options.expected = {config.cluster_id, broker->id};
  const auto connection = client::Connection::open(world, {.host = address->host, .port = address->port}, options, deadline);
  if (!connection) return {};
  const auto response = (*connection)->call(request, deadline).value_or(protocol::ListOffsetsResponse{});
  Names damaged;
  for (const auto& topic : response.topics) {
    for (const auto& result : topic.partitions) {
      if (result.error_code == wire(protocol::ErrorCode::kafka_storage_error))
        damaged.emplace(topic.name, result.partition_index);
    }
  }
  return damaged;
}

// The partitions whose remaining replicas all report damage.
Names find_unsafe(runtime::World& world, const BrokerConfig& config, ControlPlane& control, const Request& request) {
  const auto image = control.image();  // NOLINT(performance-unnecessary-copy-initialization): the queries wait
  Names unsafe;
  std::map<NodeId, Names> by_broker;
  for (const auto& topic : request.topics) {
    const auto known = image->find(topic.name);
    for (const auto& wanted : topic.partitions) {
      const raft::PartitionImage* const state = known == nullptr ? nullptr : known->partition(wanted.partition_index);
      if (state == nullptr) continue;
      for (const NodeId id : remaining_replicas(*state, wanted))
        by_broker[id].insert(*unsafe.emplace(topic.name, wanted.partition_index).first);
    }
  }
  const Instant deadline = world.now() + std::chrono::milliseconds{std::clamp(request.timeout_ms / 2, 500, 5'000)};
  for (auto& [id, names] : by_broker) {
    std::erase_if(names, [&](const auto& name) { return !unsafe.contains(name); });
    const Names damaged = query_damage(world, config, image->brokers.get(id), names, deadline);
    std::erase_if(unsafe, [&](const auto& name) { return names.contains(name) && !damaged.contains(name); });
  }
  return unsafe;
}

Disposition handle(RequestContext& context, const ApiHandler::Handle& next, const BrokerConfig& config, ControlPlane& control) {
  Request request;
  protocol::Reader body = context.body;
  if (!decode(body, context.version, request) || !may_on_cluster(context, AclOperation::alter, Audit::none))
    return next(context);
  context.slot.release();
  const Names unsafe = find_unsafe(context.world, config, control, request);
  if (unsafe.empty()) return next(context);
  for (auto& topic : request.topics)
    std::erase_if(topic.partitions, [&](const auto& wanted) { return unsafe.contains({topic.name, wanted.partition_index}); });
  Request::Response response;
  if (const Disposition outcome = serve_instead(context, next, request, response); outcome != Disposition::respond)
    return outcome;
  for (const auto& [name, index] : unsafe) {
    const auto topic = std::ranges::find(response.responses, name, [](const auto& one) { return one.name; });
    if (topic == response.responses.end()) continue;  // the whole request has failed
    auto& result = topic->partitions.emplace_back();
    result.partition_index = index;
    result.error_code = wire(protocol::ErrorCode::invalid_replica_assignment);
    result.error_message =
        "Every remaining replica is damaged or offline, so this may delete the only copy of some records. Follow the remedy "
        "in the log-damaged events of those brokers, or include a complete or new replica.";
    context.metrics.error(result.error_code);
  }
  return context.answer(response);
}

}  // namespace
}  // namespace reassignment_check

ApiHandler with_reassignment_check(ApiHandler handler, const BrokerConfig& config, ControlPlane& control) {
  if (handler.key != reassignment_check::Request::api_key) return handler;
  handler.handle = [next = std::move(handler.handle), &config, &control](RequestContext& context) {
    return reassignment_check::handle(context, next, config, control);
  };
  return handler;
}

}  // namespace squall::broker
