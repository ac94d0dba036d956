// FindCoordinator: the broker that leads the key's partition of the coordinator's topic, which the first request creates.
#include <fmt/format.h>

#include "broker/groups/core/coordinator_key.h"
#include "broker/handlers/ask_coordinator.h"
#include "broker/partition/topic_lookup.h"
#include "broker/transactions/transaction_service.h"
#include "core/protocol/messages/find_coordinator.h"

namespace squall::broker {
namespace find_coordinator_api {
namespace {

using protocol::ErrorCode;
using Coordinator = protocol::FindCoordinatorResponse::Coordinator;

constexpr std::int16_t first_with_keys = 4;

Coordinator refusal(const std::string& key, ErrorCode error, std::string_view message) {
  Coordinator none;
  none.key = key;
  none.node_id = -1;
  none.port = -1;
  none.error_code = wire(error);
  none.error_message = std::string{message};
  return none;
}

Coordinator find(RequestContext& context, const CoordinatorKinds& kinds, const MetadataSource& metadata, const std::string& key,
                 std::int8_t type) {
  const auto kind = std::ranges::find(kinds, type, &CoordinatorKind::key_type);
  if (kind == kinds.end()) return refusal(key, ErrorCode::invalid_request, "This kind of coordinator is not supported.");
  if (const auto rejected = kind->check(context, key)) return refusal(key, rejected->error, rejected->message);
  context.slot.release();  // the controller may be long in coming
  const auto partitions = kind->partitions();
  if (!partitions) {
    return refusal(key, ErrorCode::coordinator_not_available,
                   fmt::format("{} cannot be created: {}", kind->topic_text, partitions.error()));
  }
  const auto image = metadata.image();
  const MetadataImage::Topic topic = image->find(kind->topic);
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->partition(coordinator_partition(key, *partitions));
  const BrokerImage* leader = partition == nullptr ? nullptr : image->brokers.get(partition->leader);
  const BrokerEndpointImage* endpoint =
      leader == nullptr || leader->fenced ? nullptr : endpoint_of(*leader, context.connection.listener->config.name);
  if (endpoint == nullptr) {
    return refusal(key, ErrorCode::coordinator_not_available, fmt::format("The {}'s partition has no leader.", kind->key_text));
  }
  Coordinator found;
  found.key = key;
  found.node_id = leader->id.value();
  found.host = endpoint->host;
  found.port = endpoint->port;
  return found;
}

Disposition handle(RequestContext& context, const CoordinatorKinds& kinds, const MetadataSource& metadata) {
  protocol::FindCoordinatorRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::FindCoordinatorResponse response;
  if (context.version >= first_with_keys) {
    for (const std::string& key : request.coordinator_keys) {
      response.coordinators.push_back(find(context, kinds, metadata, key, request.key_type));
      context.metrics.error(response.coordinators.back().error_code);
    }
    return context.answer(response);
  }
  const Coordinator found = find(context, kinds, metadata, request.key, request.key_type);
  context.metrics.error(found.error_code);
  response.error_code = found.error_code;
  response.error_message = found.error_code == 0 ? "NONE" : found.error_message;  // as in Kafka
  response.node_id = found.node_id;
  response.host = found.host;
  response.port = found.port;
  return context.answer(response);
}

}  // namespace
}  // namespace find_coordinator_api

CoordinatorKind group_coordinator_kind(GroupService& groups) {
  const auto check = [](const RequestContext& context, const std::string& key) -> std::optional<CoordinatorKind::Rejection> {
    if (may_access(context, key)) return std::nullopt;
    return {{protocol::ErrorCode::group_authorization_failed, "Group authorization failed."}};
  };
  return {0, offsets_topic_name, "The offsets topic", "group", check, [&groups] { return groups.offsets_partitions(); }};
}

CoordinatorKind transaction_coordinator_kind(TransactionService& transactions) {
  const auto check = [](const RequestContext& context, const std::string& key) -> std::optional<CoordinatorKind::Rejection> {
    if (may(context, AclOperation::describe, AclResource::transactional_id, key)) return std::nullopt;
    return {{protocol::ErrorCode::transactional_id_authorization_failed, "Transactional Id authorization failed."}};
  };
  return {1, protocol::transaction_state_topic_name, "The transaction state topic", "transactional id", check, [&transactions] {
            return transactions.state_partitions();
          }};
}

ApiHandler find_coordinator_handler(const CoordinatorKinds& kinds, const MetadataSource& metadata) {
  return {.key = 10,
          .min = 0,
          .max = 6,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::group),
          .handle = bind_handler(&find_coordinator_api::handle, kinds, metadata)};
}

}  // namespace squall::broker
