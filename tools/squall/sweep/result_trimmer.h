// Removes the parts of a passed run's result that its sweep would discard, before they are written as JSON and parsed again.
#pragma once

#include "sim/runner/runner.h"

namespace squall::tools {

// Each process that runs simulations has its own.
class ResultTrimmer {
 public:
  // Without `saves_results`, only the sweep's report (reports/sweep) reads the database.
  ResultTrimmer(bool saves_results, bool saves_timelines) : saves_results_{saves_results}, saves_timelines_{saves_timelines} {}

  void trim(scenarios::RunResult& result);

 private:
  bool saves_results_;
  bool saves_timelines_;
  bool has_named_probes_ = false;
};

}  // namespace squall::tools
