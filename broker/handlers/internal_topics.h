// The topics that belong to Kafka's coordinators. Clients may read them, but neither write nor delete their records.
#pragma once

#include <string_view>

#include "protocol/internal_topics.h"

namespace squall::broker {

[[nodiscard]] inline bool is_internal_topic(std::string_view name) {
  return name == protocol::offsets_topic_name || name == "__transaction_state" || name == "__share_group_state";
}

}  // namespace squall::broker
