// Doubtful settings that Squall starts with. Apache Kafka rejects most of them, but none can lose a protection.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace squall::broker {

struct ConfigAdvice {
  std::string_view key;
  std::string message;
};

[[nodiscard]] std::vector<ConfigAdvice> advice_on(const BrokerConfig& config);

}  // namespace squall::broker
