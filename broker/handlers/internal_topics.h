// The topics that belong to Kafka's coordinators. Clients may read them, but neither write nor delete their records.
#pragma once

#include <string_view>

#include "core/protocol/internal_topics.h"

namespace squall::broker {

using protocol::is_internal_topic;

}  // namespace squall::broker
