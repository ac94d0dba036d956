#include "core/client/consumer_protocol.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/protocol/messages/consumer_protocol.h"
#include "core/protocol/reader.h"
#include "core/protocol/writer.h"

namespace squall::client {
namespace {

using protocol::ConsumerProtocolAssignment;
using protocol::ConsumerProtocolSubscription;

// Partitions by topic, as the messages have them.
template <class Topic>
std::vector<Topic> by_topic(std::vector<TopicPartition> partitions) {
  std::ranges::sort(partitions);
  std::vector<Topic> topics;
  for (const TopicPartition& one : partitions) {
    if (topics.empty() || topics.back().topic != one.topic) topics.push_back({.topic = one.topic, .partitions = {}});
    topics.back().partitions.push_back(one.partition.value());
  }
  return topics;
}

template <class Topic>
std::vector<TopicPartition> one_by_one(const std::vector<Topic>& topics) {
  std::vector<TopicPartition> partitions;
  for (const Topic& topic : topics) {
    for (const std::int32_t index : topic.partitions) partitions.push_back({topic.topic, PartitionIndex{index}});
  }
  std::ranges::sort(partitions);
  return partitions;
}

// The version, then the message.
template <class Message>
ByteBuffer write_versioned(const Message& message) {
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  writer.integer(Message::version_max);
  const bool written = encode(writer, Message::version_max, message).has_value();
  SQUALL_ASSERT(written, "what is told to the group comes from names that a broker has accepted");
  writer.finish();
  return bytes;
}

template <class Message>
bool read_versioned(ByteView bytes, Message& into) {
  protocol::Reader reader{bytes};
  const auto version = reader.integer<std::int16_t>();
  return !reader.failed() && version >= 0 && decode(reader, std::min(version, Message::version_max), into).has_value();
}

// The user data of Java's StickyAssignor: the partitions that the member had, and the generation that gave them.
ByteBuffer write_previous(const MemberSubscription& subscription) {
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  const auto topics = by_topic<ConsumerProtocolAssignment::TopicPartition>(subscription.owned);
  writer.count(topics.size(), false, "previous_assignment");
  for (const auto& topic : topics) {
    writer.string(topic.topic, false, "topic");
    writer.count(topic.partitions.size(), false, "partitions");
    for (const std::int32_t index : topic.partitions) writer.integer(index);
  }
  writer.integer(subscription.generation);
  writer.finish();
  return bytes;
}

// Old members leave the generation out.
bool read_previous(ByteView bytes, MemberSubscription& into) {
  constexpr std::size_t topic_bytes_min = 6;
  protocol::Reader reader{bytes};
  std::vector<ConsumerProtocolAssignment::TopicPartition> topics;
  topics.resize(reader.count(false, false, topic_bytes_min, sizeof(topics[0])).value_or(0));
  for (auto& topic : topics) {
    reader.string(topic.topic, false);
    topic.partitions.resize(reader.count(false, false, sizeof(std::int32_t), sizeof(std::int32_t)).value_or(0));
    for (std::int32_t& index : topic.partitions) reader.value(index);
    if (reader.failed()) return false;
  }
  into.owned = one_by_one(topics);
  into.generation = reader.remaining() >= sizeof(std::int32_t) ? reader.integer<std::int32_t>() : -1;
  return !reader.failed();
}

}  // namespace

ByteBuffer write_subscription(Assignor assignor, const MemberSubscription& subscription) {
  ConsumerProtocolSubscription message;
  message.topics = subscription.topics;
  std::ranges::sort(message.topics);
  message.generation_id = subscription.generation;
  if (is_cooperative(assignor)) {
    message.owned_partitions = by_topic<ConsumerProtocolSubscription::TopicPartition>(subscription.owned);
  } else if (assignor == Assignor::sticky) {
    message.user_data = write_previous(subscription);
  }
  return write_versioned(message);
}

bool read_subscription(Assignor assignor, ByteView bytes, MemberSubscription& into) {
  ConsumerProtocolSubscription message;
  if (!read_versioned(bytes, message)) return false;
  into.topics = std::move(message.topics);
  into.owned = one_by_one(message.owned_partitions);
  into.generation = message.generation_id;
  if (assignor != Assignor::sticky || !message.user_data || message.user_data->empty()) return true;
  return read_previous(*message.user_data, into);
}

ByteBuffer write_assignment(const std::vector<TopicPartition>& partitions) {
  ConsumerProtocolAssignment message;
  message.assigned_partitions = by_topic<ConsumerProtocolAssignment::TopicPartition>(partitions);
  return write_versioned(message);
}

std::optional<std::vector<TopicPartition>> read_assignment(ByteView bytes) {
  if (bytes.empty()) return std::vector<TopicPartition>{};
  ConsumerProtocolAssignment message;
  if (!read_versioned(bytes, message)) return std::nullopt;
  return one_by_one(message.assigned_partitions);
}

}  // namespace squall::client
