// `squall calibrate`: what real code costs on this machine, beside what the hardware profile `squall` says.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace squall::tools {

struct CalibrateArguments {
  std::string folder = "/var/tmp";  // a folder of its own is made in it, and removed
  std::string write;                // a file: lines for the [cluster] of a scenario
  bool json = false;

  // With one of these two, failovers of a cluster are fitted instead (calibrate_target.h).
  std::string target;
  std::string from;  // a file that `save` has written
  std::string save;
  std::string profile;  // the base; empty: by the target
  std::vector<std::string> planes{"kraft"};
  std::vector<std::string> faults{"broker-loss"};  // besides the one that is fitted
  std::vector<std::string> partitions{"100", "1k"};
  std::vector<std::string> check_partitions{"500", "2k"};
  std::int64_t brokers = 3;
  std::string seeds = "1..3";
  std::vector<std::string> timeouts;
  std::string warm_up;
  std::optional<std::int64_t> shared_cores;  // none: this machine's
  std::uint64_t jobs = 0;
};

// 0 measured, with a line on standard error for each price that could not be; 2 bad usage, or something that this machine does
// not allow.
[[nodiscard]] int calibrate_command(const CalibrateArguments& arguments);

}  // namespace squall::tools
