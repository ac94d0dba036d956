// Selects the observed Kafka settings that a scenario can use.
#pragma once

#include <string>
#include <vector>

#include "doctor/model/observation.h"

namespace squall::tools {

// Invariant: `used` has only known keys, with numbers, booleans and known words. No other value is copied, because it could be
// a secret, or be read as a distribution.
struct ScenarioSettings {
  doctor::Settings used;
  std::vector<std::string> left_out;  // keys that the simulator cannot honour
};

// Both omit defaults. The first also omits ids, addresses and security settings.
[[nodiscard]] ScenarioSettings scenario_broker_settings(const doctor::Settings& observed);
[[nodiscard]] ScenarioSettings scenario_topic_settings(const doctor::Settings& observed, const doctor::Settings& of_brokers);

}  // namespace squall::tools
