// Converts the result of a scaled run to real units, and says which of its figures are distorted.
#pragma once

#include "sim/runner/runner.h"

namespace squall::scenarios {

// `scaled` is `scale_down(real, ...)`. Server events and the messages of checks keep simulated offsets.
void convert_to_real_units(RunResult& result, const Scenario& real, const Scenario& scaled);

}  // namespace squall::scenarios
