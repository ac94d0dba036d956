// `squall calibrate`: what real code costs on this machine, beside what the hardware profile `squall` says.
#pragma once

#include <string>

namespace squall::tools {

struct CalibrateArguments {
  std::string folder = "/var/tmp";  // a folder of its own is made in it, and removed
  std::string write;                // a file: lines for the [cluster] of a scenario
  bool json = false;
};

// 0 measured, with a line on standard error for each price that could not be; 2 bad usage, or something that this machine does
// not allow.
[[nodiscard]] int calibrate_command(const CalibrateArguments& arguments);

}  // namespace squall::tools
