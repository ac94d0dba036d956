// Chooses between virtual and real time before a run starts, because the cluster's wall clock depends on it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

struct TimeChoice {
  std::string time;  // "virtual" or "real"
  std::string fallback_reason{};
  std::optional<WallTime> wall_start{};  // in real time, because brokers reject timestamps that are far ahead of their clock
};

// For "auto" it creates a virtual host and destroys it again.
[[nodiscard]] TimeChoice choose_time(const Scenario& scenario);

// `path` as an absolute path. A relative one counts from the scenario's directory.
[[nodiscard]] std::string path_in_scenario(const Scenario& scenario, const std::string& path);
// The working directories of all applications that exist before the run.
[[nodiscard]] std::vector<std::string> working_directories(const Scenario& scenario);

}  // namespace squall::scenarios
