// The output of `squall calibrate --target`: the fitted costs, and how well the simulator matches with them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "reports/compare/client_times.h"

namespace squall::reports {

struct FittedCost {
  std::string_view name;
  Duration fitted{};
  Duration before{};
};

struct FitRow {
  ClientTimes real;
  ClientTimes before;  // simulated with the base profile
  ClientTimes after;   // with the fitted one
  bool in_fit = false;
};

struct FitReport {
  std::string target;
  std::string hardware;  // the built-in base profile
  std::int64_t shared_cores = 0;
  std::vector<FittedCost> costs;
  std::vector<FitRow> rows;
  std::map<std::string, std::string> failures;  // why a run was not measured
};

[[nodiscard]] std::string fit_text(const FitReport& report);
[[nodiscard]] std::string fit_json(const FitReport& report);

}  // namespace squall::reports
