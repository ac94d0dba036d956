// The log cleaner's settings, from `server.properties` and the dynamic broker settings.
#pragma once

#include "broker/config/config.h"
#include "core/log/cleaner/settings.h"

namespace squall::broker {

// `node` holds the dynamic settings of this broker, and `cluster` those of all brokers.
[[nodiscard]] log::CleanerSettings resolve_cleaner_settings(const BrokerConfig& config, const ConfigValues& node,
                                                            const ConfigValues& cluster);

}  // namespace squall::broker
