// The failover times that `squall calibrate --target` measured, with all that is needed to simulate the same runs.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "reports/compare/client_times.h"

namespace squall::tools {

struct Measurements {
  std::string target;                  // its label
  std::int64_t cores = 0;              // that its servers shared
  std::string warm_up;                 // as `--warm-up`; empty: the default
  std::vector<std::string> timeouts;   // as `--timeout`
  std::vector<std::int64_t> held_out;  // partition counts that the fit must not use
  std::vector<reports::ClientTimes> times;
};

[[nodiscard]] std::string measurements_json(const Measurements& measurements);
// The error names the file and the key.
[[nodiscard]] std::expected<Measurements, std::string> read_measurements(const std::string& path);

}  // namespace squall::tools
