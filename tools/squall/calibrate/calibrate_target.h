// `squall calibrate --target` and `--from`: measures failovers of a real cluster, and fits a profile to them.
#pragma once

#include "tools/squall/calibrate/calibrate.h"

namespace squall::tools {

// 0 fitted; 1 a run was not measured, or there is no fit; 2 bad usage, or a file that cannot be read or written.
[[nodiscard]] int calibrate_target_command(const CalibrateArguments& arguments);

}  // namespace squall::tools
