// FindCoordinator: the broker that leads the key's partition of the coordinator's topic, which the first request creates.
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

constexpr std::int8_t of_group = 0;
constexpr std::int8_t of_transaction = 1;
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

Coordinator find(RequestContext& context, GroupService& groups, TransactionService& transactions, const std::string& key,
                 std::int8_t type) {
  if (type != of_group && type != of_transaction) {
    return refusal(key, ErrorCode::invalid_request, "Only group and transaction coordinators are supported.");
  }
  const bool is_group = type == of_group;
  if (is_group && !may_access(context, key)) {
    return refusal(key, ErrorCode::group_authorization_failed, "Group authorization failed.");
  }
  if (!is_group && !may(context, AclOperation::describe, AclResource::transactional_id, key)) {
    return refusal(key, ErrorCode::transactional_id_authorization_failed, "Transactional Id authorization failed.");
  }
  context.slot.release();  // the controller may be long in coming
  const auto partitions = is_group ? groups.offsets_partitions() : transactions.state_partitions();
  if (!partitions) {
    const std::string which = is_group ? "The offsets topic" : "The transaction state topic";
    return refusal(key, ErrorCode::coordinator_not_available, which + " cannot be created: " + partitions.error());
  }
  const auto image = groups.image();
  const MetadataImage::Topic topic = image->find(is_group ? offsets_topic_name : protocol::transaction_state_topic_name);
  const PartitionImage* partition = topic == nullptr ? nullptr : topic->partition(coordinator_partition(key, *partitions));
  const BrokerImage* leader = partition == nullptr ? nullptr : image->brokers.get(partition->leader);
  const BrokerEndpointImage* endpoint =
      leader == nullptr || leader->fenced ? nullptr : endpoint_of(*leader, context.connection.listener->config.name);
  if (endpoint == nullptr) {
    return refusal(key, ErrorCode::coordinator_not_available,
                   is_group ? "The group's partition has no leader." : "The transactional id's partition has no leader.");
  }
  Coordinator found;
  found.key = key;
  found.node_id = leader->id.value();
  found.host = endpoint->host;
  found.port = endpoint->port;
  return found;
}

Disposition handle(RequestContext& context, GroupService& groups, TransactionService& transactions) {
  protocol::FindCoordinatorRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  protocol::FindCoordinatorResponse response;
  if (context.version >= first_with_keys) {
    for (const std::string& key : request.coordinator_keys) {
      response.coordinators.push_back(find(context, groups, transactions, key, request.key_type));
      context.metrics.error(response.coordinators.back().error_code);
    }
    return context.answer(response);
  }
  const Coordinator found = find(context, groups, transactions, request.key, request.key_type);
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

ApiHandler find_coordinator_handler(GroupService& groups, TransactionService& transactions) {
  return {.key = 10,
          .min = 0,
          .max = 6,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::group),
          .handle = bind_handler(&find_coordinator_api::handle, groups, transactions)};
}

}  // namespace squall::broker
