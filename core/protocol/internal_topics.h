// Kafka's internal topics, and the broker settings with which each is created.
#pragma once

#include <array>
#include <string_view>

namespace squall::protocol {

inline constexpr std::string_view offsets_topic_name = "__consumer_offsets";
inline constexpr std::string_view transaction_state_topic_name = "__transaction_state";
inline constexpr std::string_view share_state_topic_name = "__share_group_state";

struct InternalTopicInfo {
  std::string_view name;
  std::string_view replication_key;
  std::string_view min_isr_key;  // empty: min.insync.replicas applies
};

inline constexpr std::array internal_topics{
    InternalTopicInfo{offsets_topic_name, "offsets.topic.replication.factor", ""},
    InternalTopicInfo{transaction_state_topic_name, "transaction.state.log.replication.factor",
                      "transaction.state.log.min.isr"},
    InternalTopicInfo{share_state_topic_name, "share.coordinator.state.topic.replication.factor",
                      "share.coordinator.state.topic.min.isr"},
};

// Null for any other topic.
[[nodiscard]] inline const InternalTopicInfo* find_internal_topic(std::string_view name) {
  if (!name.starts_with("__")) return nullptr;
  for (const InternalTopicInfo& topic : internal_topics) {
    if (topic.name == name) return &topic;
  }
  return nullptr;
}

[[nodiscard]] inline bool is_internal_topic(std::string_view name) { return find_internal_topic(name) != nullptr; }

}  // namespace squall::protocol
