// The names of Kafka's internal topics.
#pragma once

#include <string_view>

namespace squall::protocol {

inline constexpr std::string_view offsets_topic_name = "__consumer_offsets";
inline constexpr std::string_view transaction_state_topic_name = "__transaction_state";

[[nodiscard]] inline bool is_internal_topic(std::string_view name) {
  return name == offsets_topic_name || name == transaction_state_topic_name || name == "__share_group_state";
}

}  // namespace squall::protocol
