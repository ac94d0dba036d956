#include "broker/groups/offsets_topic.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/groups/core/coordinator_key.h"
#include "broker/node/metadata_image.h"
#include "protocol/error_code.h"
#include "protocol/messages/create_topics.h"
#include "runtime/deadline.h"
#include "runtime/events.h"

namespace squall::broker {
namespace {

protocol::CreateTopicsRequest::CreatableTopic describe_offsets_topic(const BrokerConfig& config, std::int64_t replicas) {
  protocol::CreateTopicsRequest::CreatableTopic topic;
  topic.name = offsets_topic_name;
  topic.num_partitions = static_cast<std::int32_t>(config.integer("offsets.topic.num.partitions"));
  topic.replication_factor = static_cast<std::int16_t>(replicas);
  topic.configs = {{"cleanup.policy", "compact"},
                   {"compression.type", "producer"},
                   {"segment.bytes", std::to_string(config.integer("offsets.topic.segment.bytes"))}};
  return topic;
}

}  // namespace

std::optional<std::string> create_offsets_topic(runtime::World& world, const BrokerConfig& config, ControlPlane& control) {
  constexpr std::string_view key = "offsets.topic.replication.factor";
  const std::int64_t wanted = config.integer(key);
  const auto brokers = std::max<std::int64_t>(static_cast<std::int64_t>(control.image()->brokers.size()), 1);
  if (brokers < wanted && config.given().contains(key)) {
    return fmt::format("{} is {}, but only {} broker(s) are registered; start more brokers or lower it", key, wanted, brokers);
  }
  const std::int64_t replicas = std::min(wanted, brokers);
  constexpr Duration patience = std::chrono::seconds{5};
  protocol::CreateTopicsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(to_ms(patience));
  request.topics.push_back(describe_offsets_topic(config, replicas));
  const Instant deadline = runtime::deadline_in(world, patience);
  const auto created = control.ask(request, deadline);
  if (!created || created->topics.empty()) return "no controller responded";
  const auto& result = created->topics.front();
  const protocol::ErrorCode error = protocol::error_from_wire(result.error_code);
  if (error != protocol::ErrorCode::none && error != protocol::ErrorCode::topic_already_exists) {
    return fmt::format("the controller returned {}: {}", to_string(error), result.error_message.value_or("no details"));
  }
  if (error == protocol::ErrorCode::none && replicas < wanted && (!config.is_alone() || config.uses_znodes())) {
    world.emit(runtime::EventName::replication_reduced,
               {{"topic", offsets_topic_name}, {"replicas", replicas}, {"default", wanted}});
  }
  while (control.image()->find(offsets_topic_name) == nullptr) {
    if (!control.wait_until_published(control.image()->end_offset + 1, deadline)) return "this broker's metadata is behind";
  }
  return std::nullopt;
}

}  // namespace squall::broker
