// DescribeTopicPartitions: partitions of topics page by page (KIP-966), topics in the order of their names.
#include <algorithm>
#include <set>

#include "broker/groups/core/coordinator_key.h"
#include "broker/handlers/authorization.h"
#include "broker/handlers/cluster_nodes.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/internal_topics.h"
#include "broker/node/metadata_image.h"
#include "broker/node/metadata_source.h"
#include "core/protocol/messages/describe_topic_partitions.h"
#include "raft/controller/decision.h"
#include "raft/metadata/staged_copy.h"

namespace squall::broker {
namespace describe_topic_partitions_api {
namespace {

using protocol::ErrorCode;
using Request = protocol::DescribeTopicPartitionsRequest;
using Response = protocol::DescribeTopicPartitionsResponse;

// Sorted names to describe, from the cursor on.
std::set<std::string> wanted_topics(const Request& request, const MetadataImage& image) {
  std::set<std::string> names;
  for (const auto& topic : request.topics) names.insert(topic.name);
  if (request.topics.empty()) {
    for (const auto& [name, topic] : image.topics) {
      if (!raft::is_unlisted_copy(image, name)) names.insert(name);
    }
  }
  if (request.cursor) names.erase(names.begin(), names.lower_bound(request.cursor->topic_name));
  return names;
}

// If the request names topics, the cursor must be in one of them.
bool has_valid_cursor(const Request& request) {
  if (!request.cursor) return true;
  return request.cursor->partition_index >= 0 &&
         (request.topics.empty() ||
          std::ranges::count(request.topics, request.cursor->topic_name, &Request::TopicRequest::name) > 0);
}

// Describes partitions from `first` on while `left` allows; the first one left out, or nothing.
std::optional<std::int32_t> describe(const ListenerView& brokers, const TopicImage& topic, std::int32_t first,
                                     std::int64_t& left, Response::DescribeTopicPartitionsResponseTopic& answer) {
  answer.name = topic.name;
  answer.topic_id = topic.id;
  answer.is_internal = is_internal_topic(topic.name) || raft::is_staged_copy_name(topic.name);
  const auto count = static_cast<std::int32_t>(topic.partitions.size());
  for (std::int32_t i = first; i < count; ++i, --left) {
    if (left <= 0) return i;
    const PartitionImage& image = topic.partitions[static_cast<std::size_t>(i)];
    auto& partition = answer.partitions.emplace_back();
    partition.partition_index = i;
    partition.leader_id = brokers.lacks_listener(image.leader) ? -1 : image.leader.value();
    partition.leader_epoch = image.leader_epoch.value();
    partition.replica_nodes = image.replicas.ids();
    partition.isr_nodes = image.in_sync_replicas.ids();
    for (const NodeId id : image.replicas) {
      if (brokers.is_offline(image, id)) partition.offline_replicas.push_back(id.value());
    }
    partition.eligible_leader_replicas = image.eligible_leader_replicas().ids();
    partition.last_known_elr = image.last_known_leaders().ids();
  }
  return std::nullopt;
}

Disposition handle(RequestContext& context, const BrokerConfig& config, const MetadataSource& metadata) {
  Request request;
  if (!context.decode_body(request)) return Disposition::close;
  const auto image = metadata.image();
  Response response;
  if (!has_valid_cursor(request)) {
    for (const auto& topic : request.topics) {
      auto& answer = response.topics.emplace_back();
      answer.name = topic.name;
      answer.error_code = wire(ErrorCode::invalid_request);
      context.metrics.error(answer.error_code);
    }
    return context.answer(response);
  }
  std::int64_t left =
      std::min<std::int64_t>(std::max(request.response_partition_limit, 1), config.integer("max.request.partition.size.limit"));
  const ListenerView brokers{*image, context.connection.listener->config.name};
  std::set<std::string> names = wanted_topics(request, *image);
  std::vector<std::string> denied;
  std::erase_if(names, [&](const std::string& name) {
    const bool is_listing = request.topics.empty();
    if (may_access(context, name, is_listing ? Audit::none : Audit::denials)) return false;
    if (!is_listing) denied.push_back(name);
    return true;
  });
  for (const std::string& name : names) {
    if (left <= 0) {
      response.next_cursor.emplace();
      response.next_cursor->topic_name = name;
      break;
    }
    auto& answer = response.topics.emplace_back();
    answer.topic_authorized_operations = authorized_operations(context, AclResource::topic, name);
    const MetadataImage::Topic topic = image->find(name);
    if (topic == nullptr) {
      answer.name = name;
      answer.error_code =
          wire(raft::check_topic_name(name) ? ErrorCode::invalid_topic_exception : ErrorCode::unknown_topic_or_partition);
      context.metrics.error(answer.error_code);
      continue;
    }
    const bool resumed = request.cursor && request.cursor->topic_name == name;
    if (const auto next = describe(brokers, *topic, resumed ? request.cursor->partition_index : 0, left, answer)) {
      response.next_cursor.emplace();
      response.next_cursor->topic_name = name;
      response.next_cursor->partition_index = *next;
      break;
    }
  }
  for (const std::string& name : denied) {
    auto& answer = response.topics.emplace_back();
    answer.name = name;
    answer.error_code = wire(ErrorCode::topic_authorization_failed);
    context.metrics.error(answer.error_code);
  }
  return context.answer(response);
}

}  // namespace
}  // namespace describe_topic_partitions_api

ApiHandler describe_topic_partitions_handler(const BrokerConfig& config, const MetadataSource& metadata) {
  return {.key = 75,
          .min = 0,
          .max = 0,
          .advertised_min = 0,
          .access = Access::per_resource(AclOperation::describe, AclResource::topic),
          .handle = bind_handler(&describe_topic_partitions_api::handle, config, metadata)};
}

}  // namespace squall::broker
