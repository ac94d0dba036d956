#include "broker/groups/offsets_topic.h"

#include <algorithm>

#include "broker/groups/core/coordinator_key.h"
#include "protocol/error_code.h"
#include "runtime/deadline.h"

namespace squall::broker {

protocol::CreateTopicsRequest::CreatableTopic describe_offsets_topic(const BrokerConfig& config, const MetadataImage& image) {
  const auto brokers = static_cast<std::int64_t>(image.brokers.size());
  const std::int64_t replicas =
      std::min(config.integer("offsets.topic.replication.factor"), std::max<std::int64_t>(brokers, 1));
  protocol::CreateTopicsRequest::CreatableTopic topic;
  topic.name = offsets_topic_name;
  topic.num_partitions = static_cast<std::int32_t>(config.integer("offsets.topic.num.partitions"));
  topic.replication_factor = static_cast<std::int16_t>(replicas);
  topic.configs = {{"cleanup.policy", "compact"},
                   {"compression.type", "producer"},
                   {"segment.bytes", std::to_string(config.integer("offsets.topic.segment.bytes"))}};
  return topic;
}

bool create_offsets_topic(runtime::World& world, const BrokerConfig& config, ControlPlane& control) {
  constexpr Duration patience = std::chrono::seconds{5};
  protocol::CreateTopicsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(to_ms(patience));
  request.topics.push_back(describe_offsets_topic(config, *control.image()));
  const Instant deadline = runtime::deadline_in(world, patience);
  const auto created = control.ask(request, deadline);
  if (!created || created->topics.empty()) return false;
  const auto error = static_cast<protocol::ErrorCode>(created->topics.front().error_code);
  if (error != protocol::ErrorCode::none && error != protocol::ErrorCode::topic_already_exists) return false;
  while (control.image()->find(offsets_topic_name) == nullptr) {
    if (!control.wait_until_published(control.image()->end_offset + 1, deadline)) return false;
  }
  return true;
}

}  // namespace squall::broker
