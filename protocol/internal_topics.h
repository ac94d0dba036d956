// The names of Kafka's internal topics.
#pragma once

#include <string_view>

namespace squall::protocol {

inline constexpr std::string_view offsets_topic_name = "__consumer_offsets";

}  // namespace squall::protocol
