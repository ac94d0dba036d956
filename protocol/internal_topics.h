// The names of Kafka's internal topics.
#pragma once

#include <string_view>

namespace squall::protocol {

inline constexpr std::string_view offsets_topic_name = "__consumer_offsets";
inline constexpr std::string_view transaction_state_topic_name = "__transaction_state";

}  // namespace squall::protocol
