// Requests that the controller decides on: decode, decide, and answer when the outcome is committed.
#include <algorithm>
#include <concepts>
#include <set>

#include "broker/control/control_plane.h"
#include "broker/handlers/controller/controller_handlers.h"
#include "broker/handlers/controller/denials.h"
#include "broker/handlers/controller/mutation_quota.h"
#include "core/protocol/cluster_link.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/alter_configs.h"
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/assign_replicas_to_dirs.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/controller_registration.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/messages/unregister_broker.h"
#include "core/protocol/messages/unregister_controller.h"
#include "core/protocol/messages/update_features.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace {

using protocol::ErrorCode;
using namespace protocol;

// How long a request without a time of its own may take.
constexpr Duration patience = std::chrono::seconds{30};

// ---- one error for all that was asked ----

template <class Request, class Response>
void refuse(const Request&, Response& response, ErrorCode code)
  requires requires { response.error_code; }
{
  response.error_code = wire(code);
}

void refuse(const CreateTopicsRequest& request, CreateTopicsResponse& response, ErrorCode code) {
  for (const auto& topic : request.topics) {
    auto& result = response.topics.emplace_back();
    result.name = topic.name;
    result.error_code = wire(code);
    result.error_message = std::nullopt;
  }
}

void refuse(const DeleteTopicsRequest& request, DeleteTopicsResponse& response, ErrorCode code) {
  const auto add = [&](const std::optional<std::string>& name, Uuid id) {
    auto& result = response.responses.emplace_back();
    result.name = name;
    result.topic_id = id;
    result.error_code = wire(code);
  };
  for (const auto& topic : request.topics) add(topic.name, topic.topic_id);
  for (const std::string& name : request.topic_names) add(name, {});
}

void refuse(const CreatePartitionsRequest& request, CreatePartitionsResponse& response, ErrorCode code) {
  for (const auto& topic : request.topics) {
    auto& result = response.results.emplace_back();
    result.name = topic.name;
    result.error_code = wire(code);
  }
}

void refuse(const AlterClientQuotasRequest& request, AlterClientQuotasResponse& response, ErrorCode code) {
  for (const auto& entry : request.entries) {
    auto& result = response.entries.emplace_back();
    result.error_code = wire(code);
    result.error_message = std::nullopt;
    for (const auto& part : entry.entity) result.entity.push_back({part.entity_type, part.entity_name});
  }
}

void refuse(const AlterUserScramCredentialsRequest& request, AlterUserScramCredentialsResponse& response, ErrorCode code) {
  std::set<std::string> users;
  for (const auto& deletion : request.deletions) users.insert(deletion.name);
  for (const auto& upsertion : request.upsertions) users.insert(upsertion.name);
  for (const std::string& user : users) {
    response.results.push_back({.user = user, .error_code = wire(code), .error_message = std::nullopt});
  }
}

// Both ways to alter configurations.
template <class Request, class Response>
void refuse(const Request& request, Response& response, ErrorCode code)
  requires requires { request.resources; }
{
  for (const auto& resource : request.resources) {
    auto& result = response.responses.emplace_back();
    result.error_code = wire(code);
    result.error_message = std::nullopt;
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
  }
}

template <class Result>
Result acl_refusal(ErrorCode code) {
  Result result;
  result.error_code = wire(code);
  result.error_message = std::nullopt;
  if (code == ErrorCode::security_disabled) result.error_message = std::string{no_authorizer_message};
  return result;
}

void refuse(const CreateAclsRequest& request, CreateAclsResponse& response, ErrorCode code) {
  response.results.assign(request.creations.size(), acl_refusal<CreateAclsResponse::AclCreationResult>(code));
}

void refuse(const DeleteAclsRequest& request, DeleteAclsResponse& response, ErrorCode code) {
  response.filter_results.assign(request.filters.size(), acl_refusal<DeleteAclsResponse::DeleteAclsFilterResult>(code));
}

void refuse(const ElectLeadersRequest& request, ElectLeadersResponse& response, ErrorCode code) {
  response.error_code = wire(code);
  if (code != ErrorCode::cluster_authorization_failed || !request.topic_partitions) return;
  for (const auto& topic : *request.topic_partitions) {
    auto& results = response.replica_election_results.emplace_back();
    results.topic = topic.topic;
    for (const std::int32_t index : topic.partitions) results.partition_result.push_back({index, wire(code), std::nullopt});
  }
}

// ---- before: what this node's configuration forbids ----

template <class Request>
ErrorCode forbidden(const RequestContext&, const BrokerConfig&, const Request&) {
  return ErrorCode::none;
}

ErrorCode forbidden(const RequestContext& context, const BrokerConfig& config, const DeleteTopicsRequest&) {
  constexpr std::int16_t first_with_disabled_code = 3;
  if (config.boolean("delete.topic.enable")) return ErrorCode::none;
  return context.version < first_with_disabled_code ? ErrorCode::invalid_request : ErrorCode::topic_deletion_disabled;
}

ErrorCode forbidden(const RequestContext& context, const BrokerConfig&, const CreateAclsRequest&) {
  return has_authorizer(context) ? ErrorCode::none : ErrorCode::security_disabled;
}

ErrorCode forbidden(const RequestContext& context, const BrokerConfig&, const DeleteAclsRequest&) {
  return has_authorizer(context) ? ErrorCode::none : ErrorCode::security_disabled;
}

// ---- after ----

template <class Request, class Response>
void finish(RequestContext& context, const Request&, Response& response) {
  if constexpr (requires { response.error_code; }) context.metrics.error(response.error_code);
}

void finish(RequestContext& context, const CreateTopicsRequest&, CreateTopicsResponse& response) {
  for (auto& topic : response.topics) {
    context.metrics.error(topic.error_code);
    if (topic.error_code != 0) topic.configs = std::nullopt;
  }
}

void finish(RequestContext& context, const ElectLeadersRequest&, ElectLeadersResponse& response) {
  context.metrics.error(response.error_code);
  // Version 0 carries a denial only in the results of the partitions.
  if (context.version == 0 && response.error_code == wire(ErrorCode::cluster_authorization_failed)) response.error_code = 0;
}

void finish(RequestContext& context, const CreateAclsRequest&, CreateAclsResponse& response) {
  for (const auto& result : response.results) context.metrics.error(result.error_code);
}

void finish(RequestContext& context, const DeleteAclsRequest&, DeleteAclsResponse& response) {
  for (const auto& result : response.filter_results) context.metrics.error(result.error_code);
}

void finish(RequestContext& context, const DeleteTopicsRequest&, DeleteTopicsResponse& response) {
  for (const auto& topic : response.responses) context.metrics.error(topic.error_code);
}

void finish(RequestContext& context, const AlterUserScramCredentialsRequest&, AlterUserScramCredentialsResponse& response) {
  for (const auto& result : response.results) context.metrics.error(result.error_code);
}

void finish(RequestContext& context, const CreatePartitionsRequest&, CreatePartitionsResponse& response) {
  for (const auto& result : response.results) context.metrics.error(result.error_code);
}

template <class Request, class Response>
void finish(RequestContext& context, const Request& request, Response& response)
  requires requires { request.resources; }
{
  for (const auto& result : response.responses) {
    context.metrics.error(result.error_code);
    if (result.error_code != 0 || request.validate_only || result.resource_type == protocol::link_report_resource_type)
      continue;
    context.world.emit(runtime::EventName::config_changed, {{"type", result.resource_type}, {"name", result.resource_name}});
  }
}

template <class Request>
Duration patience_of(const Request& request) {
  if constexpr (requires { request.timeout_ms; }) {
    return std::min<Duration>(std::chrono::milliseconds{std::max(request.timeout_ms, 0)}, std::chrono::minutes{10});
  } else {
    return patience;
  }
}

// Kafka ignores the timeout of these two, and its tools may send 0.
Duration patience_of(const ListPartitionReassignmentsRequest& request) {
  return request.timeout_ms > 0 ? patience_of<ListPartitionReassignmentsRequest>(request) : patience;
}
Duration patience_of(const UpdateFeaturesRequest& request) {
  return request.timeout_ms > 0 ? patience_of<UpdateFeaturesRequest>(request) : patience;
}

// ---- between ----

template <class Request>
ControllerResult<typename Request::Response> submit_to(ControlPlane& plane, const Request& request, Instant deadline,
                                                       Offset* end) {
  return plane.decide(request, deadline, end);
}

// The controller's own authorizer must enforce a change of the ACLs before the client hears of it.
template <class Request>
  requires std::same_as<Request, CreateAclsRequest> || std::same_as<Request, DeleteAclsRequest>
ControllerResult<typename Request::Response> submit_to(ControlPlane& plane, const Request& request, Instant deadline,
                                                       Offset* end) {
  auto decided = plane.decide(request, deadline, end);
  if (decided) (void)plane.wait_until_published(*end, deadline);
  return decided;
}

// The older way to alter configurations, which many clients know alone: what it does not name goes back to its default.
IncrementalAlterConfigsRequest in_increments(const AlterConfigsRequest& request, const raft::MetadataImage& image) {
  constexpr std::int8_t set = 0;
  constexpr std::int8_t remove = 1;
  IncrementalAlterConfigsRequest changes;
  changes.validate_only = request.validate_only;
  for (const auto& resource : request.resources) {
    auto& changed = changes.resources.emplace_back();
    changed.resource_type = resource.resource_type;
    changed.resource_name = resource.resource_name;
    for (const auto& config : resource.configs) {
      changed.configs.push_back({.name = config.name, .config_operation = set, .value = config.value});
    }
    const auto type = static_cast<raft::ConfigResource>(resource.resource_type);
    for (const auto& [name, value] : image.config_of(type, resource.resource_name)) {
      if (name.starts_with(protocol::mirror_key_prefix)) continue;
      const auto named = std::ranges::find(resource.configs, name, &AlterConfigsRequest::AlterableConfig::name);
      if (named != resource.configs.end()) continue;
      changed.configs.push_back({.name = name, .config_operation = remove, .value = std::nullopt});
    }
  }
  return changes;
}

ControllerResult<AlterConfigsResponse> submit_to(ControlPlane& plane, const AlterConfigsRequest& request, Instant deadline,
                                                 Offset* end) {
  const auto image = plane.decision_image();
  const auto altered = submit_to(plane, in_increments(request, *image), deadline, end);
  if (!altered) return std::unexpected(altered.error());
  AlterConfigsResponse response;
  for (const auto& result : altered->responses) {
    response.responses.push_back({.error_code = result.error_code,
                                  .error_message = result.error_message,
                                  .resource_type = result.resource_type,
                                  .resource_name = result.resource_name});
  }
  return response;
}

template <class Request>
ControllerResult<typename Request::Response> submit_within_quota(RequestContext& context, const BrokerConfig& config,
                                                                 ControlPlane& plane, const Request& request, Instant deadline,
                                                                 Offset* end) {
  if constexpr (mutates_partitions(Request::api_key)) {
    if (context.quotas != nullptr) {
      MutationCharges charges{context, config.num_partitions};
      Request admitted = request;
      Request throttled;
      charges.admit(*plane.decision_image(), admitted, throttled);
      auto decided = submit_to(plane, admitted, deadline, end);
      if (!decided) return decided;
      charges.settle(*decided);
      refuse(throttled, *decided, ErrorCode::throttling_quota_exceeded);
      return decided;
    }
  }
  return submit_to(plane, request, deadline, end);
}

enum class Sender : std::uint8_t { client, node };

template <class Request, Sender sender>
Disposition decide(RequestContext& context, const BrokerConfig& config, ControlPlane& plane) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();
  typename Request::Response response;
  if (const ErrorCode code = forbidden(context, config, request); code != ErrorCode::none) {
    refuse(request, response, code);
    context.metrics.error(wire(code));
    return context.answer(response);
  }
  const typename Request::Response denied = take_denied(context, plane, request);
  const Instant deadline = runtime::deadline_in(context.world, patience_of(request));
  Offset end = no_offset;
  auto decided = submit_within_quota(context, config, plane, request, deadline, &end);
  if (decided) {
    response = std::move(*decided);
    // A client that asks this node next finds what it made. Brokers ask for no such thing: their heartbeats, of which one waits
    // for the other, are not to wait for this broker's own disks.
    if (sender == Sender::client) plane.wait_until_visible(end, deadline);
  } else {
    context.not_controller = decided.error() == ErrorCode::not_controller;
    refuse(request, response, decided.error());
  }
  add_denied(context, response, denied);
  finish(context, request, response);
  return context.answer(response);
}

template <class Request>
Disposition refuse_all(RequestContext& context, ErrorCode code) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  typename Request::Response response;
  refuse(request, response, code);
  finish(context, request, response);
  return context.answer(response);
}

template <class Request, Sender sender>
ApiHandler decided_handler(const BrokerConfig& config, ControlPlane& plane, std::int16_t min, std::int16_t max, Access access) {
  return {.key = Request::api_key,
          .min = min,
          .max = max,
          .advertised_min = min,
          .access = access,
          .handle = bind_handler(&decide<Request, sender>, config, plane),
          .refuse = &refuse_all<Request>};
}

}  // namespace

void add_client_decisions(ApiTable& table, const BrokerConfig& config, ControlPlane& control) {
  const auto on_topics = [](AclOperation operation) { return Access::per_resource(operation, AclResource::topic); };
  const Access alters = Access::on_cluster(AclOperation::alter);
  table.add(decided_handler<CreateTopicsRequest, Sender::client>(config, control, 2, 7, on_topics(AclOperation::create)));
  table.add(decided_handler<DeleteTopicsRequest, Sender::client>(config, control, 1, 6, on_topics(AclOperation::remove)));
  table.add(decided_handler<CreatePartitionsRequest, Sender::client>(config, control, 0, 3, on_topics(AclOperation::alter)));
  table.add(decided_handler<ElectLeadersRequest, Sender::client>(config, control, 0, 2, alters));
  table.add(
      decided_handler<AlterConfigsRequest, Sender::client>(config, control, 0, 2, on_topics(AclOperation::alter_configs)));
  table.add(decided_handler<IncrementalAlterConfigsRequest, Sender::client>(config, control, 0, 1,
                                                                            on_topics(AclOperation::alter_configs)));
  table.add(decided_handler<AlterPartitionReassignmentsRequest, Sender::client>(config, control, 0, 1, alters));
  table.add(decided_handler<ListPartitionReassignmentsRequest, Sender::client>(config, control, 0, 0,
                                                                               Access::on_cluster(AclOperation::describe)));
  table.add(decided_handler<AlterClientQuotasRequest, Sender::client>(config, control, 0, 1,
                                                                      Access::on_cluster(AclOperation::alter_configs)));
  table.add(decided_handler<CreateAclsRequest, Sender::client>(config, control, 1, 3, alters));
  table.add(decided_handler<DeleteAclsRequest, Sender::client>(config, control, 1, 3, alters));
  table.add(decided_handler<UpdateFeaturesRequest, Sender::client>(config, control, 0, 2, alters));
  table.add(decided_handler<AlterUserScramCredentialsRequest, Sender::client>(config, control, 0, 0, alters));
  table.add(decided_handler<UnregisterBrokerRequest, Sender::client>(config, control, 0, 0, alters));
  table.add(decided_handler<UnregisterControllerRequest, Sender::client>(config, control, 0, 0, alters));
}

void add_node_decisions(ApiTable& table, const BrokerConfig& config, ControlPlane& control) {
  const Access of_nodes = Access::on_cluster(AclOperation::cluster_action);
  table.add(decided_handler<AlterPartitionRequest, Sender::node>(config, control, 2, 3, of_nodes));
  table.add(decided_handler<AssignReplicasToDirsRequest, Sender::node>(config, control, 0, 0, of_nodes));
  table.add(decided_handler<BrokerRegistrationRequest, Sender::node>(config, control, 0, 4, of_nodes));
  table.add(decided_handler<BrokerHeartbeatRequest, Sender::node>(config, control, 0, 2, of_nodes));
  table.add(decided_handler<AllocateProducerIdsRequest, Sender::node>(config, control, 0, 0, of_nodes));
  table.add(decided_handler<ControllerRegistrationRequest, Sender::node>(config, control, 0, 0, of_nodes));
}

}  // namespace squall::broker
