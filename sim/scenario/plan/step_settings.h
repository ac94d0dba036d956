// The broker settings that an alter_config step may change.
#pragma once

#include <string_view>

#include "broker/config/passive_keys.h"

namespace squall::scenarios {

// All dynamic settings but those that the checks read from a broker's server.properties, and those that are only stored.
[[nodiscard]] inline bool is_step_setting(std::string_view key) {
  if (key == "num.replica.fetchers" || key == "num.recovery.threads.per.data.dir" ||
      broker::find_passive_broker_key(key) != nullptr)
    return false;
  return broker::find_dynamic_broker_config_key(key) != nullptr && !key.starts_with("log.flush.") &&
         key != "message.max.bytes" && key != "producer.id.expiration.ms";
}

}  // namespace squall::scenarios
