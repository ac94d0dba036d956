// After a search on server programs, finds the faults that each new kind of failure needs, by running without the others.
#pragma once

#include <chrono>
#include <csignal>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "reports/run/needed_faults_report.h"
#include "sim/search/shrink/shrink.h"
#include "tools/squall/sweep/run_folders.h"
#include "tools/squall/sweep/sweep_loop.h"

namespace squall::tools {

class NeededFaultSearch {
 public:
  using Seconds = std::chrono::duration<double>;

  explicit NeededFaultSearch(const SweepSettings& settings) : settings_{settings} {}

  // `known_bug` is the one that the failure resembles, or empty.
  void add(const std::string& id, const RunFolder& folder, scenarios::Shrunk failing, std::string_view known_bug);
  // The part of a budget that the search must leave for `run`. `cores` is 1 for a budget of CPU time.
  [[nodiscard]] Seconds reserve(Seconds budget, std::size_t cores) const;
  // Returns the needs by run id. It ends when either time is used, or once `stop` is not 0.
  [[nodiscard]] std::map<std::string, reports::FailureNeeds> run(Seconds wall_time, Seconds cpu_time,
                                                                 const volatile std::sig_atomic_t& stop);
  [[nodiscard]] Seconds cpu_time_used() const { return cpu_time_used_; }

 private:
  struct Kind {
    std::string id;  // of the run with the fewest faults
    scenarios::Shrunk failing;
    RunFolder folder;
    std::vector<std::string> other_ids{};
  };

  [[nodiscard]] reports::FailureNeeds measure(const Kind& kind, Seconds wall_time, Seconds cpu_time,
                                              const volatile std::sig_atomic_t& stop);

  const SweepSettings& settings_;
  std::vector<Kind> kinds_;
  std::map<std::string, reports::FailureNeeds> of_known_bugs_;  // by run id
  Seconds cpu_time_used_{};
};

}  // namespace squall::tools
