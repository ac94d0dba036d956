// `squall replay ID --back …`: where a failing run is to stop so that it shows what came before.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "harness/targets/sim/run_scenario.h"

namespace squall::tools {

struct EarlierStop {
  Duration until{};                         // at the latest
  std::optional<runtime::EventName> event;  // or sooner, at such an event,
  std::uint64_t count = 1;                  // at the how-manieth
};

// `back` is a time, such as "2s", or an event: the last one before the run that `start` describes (its seed and branches)
// fails. Runs it once or twice to find out. The error is one line.
[[nodiscard]] std::expected<EarlierStop, std::string> step_back(const scenarios::Scenario& scenario,
                                                                const scenarios::RunOptions& start, const std::string& back);

}  // namespace squall::tools
