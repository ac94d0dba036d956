// Runs the candidates of `squall shrink` in processes of their own, one a core.
#pragma once

#include <chrono>
#include <csignal>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/base/json.h"
#include "sim/scenario/plan/run_id.h"
#include "sim/search/shrink/shrink.h"

namespace squall::scenarios {
class ClusterRun;
}

namespace squall::tools {

// Call in a child process. It prints the run's failure and, with programs, its report. The run stops at the virtual time
// `until`. A failed assert ends the process, and is printed like other failures.
// `advance`, unless it is empty, takes the run through its fault phase. With `has_playback`, the report of a failure with
// applications has a playback for its page. `preemptions` is as in `RunnerOptions`.
[[nodiscard]] int run_trial(const scenarios::Scenario& scenario, std::uint64_t seed,
                            const std::vector<scenarios::Branch>& branches, std::optional<Duration> until,
                            const std::function<void(scenarios::ClusterRun&)>& advance, bool has_playback = false,
                            const std::string& preemptions = "");
// These read that output. The failure is empty if no check failed.
[[nodiscard]] std::optional<scenarios::Failure> read_trial(const std::string& said, std::uint64_t seed);
[[nodiscard]] Json read_trial_report(const std::string& said);
// Null without applications and server programs, and after a failed assert.
[[nodiscard]] Json report_of(const scenarios::Failure& failure);

class ProcessTrials final : public scenarios::Trials {
 public:
  // `budget` is for all runs together. `processes` is the number of parallel runs; 0 means one per core.
  explicit ProcessTrials(std::chrono::duration<double> budget, std::size_t processes = 0);

  // The budget counts as spent once `flag` is not 0. A signal handler may set it.
  void stop_when(const volatile std::sig_atomic_t& flag) { stop_ = &flag; }
  // It is called several times a second during the runs.
  void on_wait(std::function<void()> callback) { on_wait_ = std::move(callback); }

  std::vector<std::optional<scenarios::Failure>> run(const std::vector<scenarios::Trial>& trials,
                                                     const scenarios::Failure& like, Wanted wanted) override;
  [[nodiscard]] std::size_t batch_size() const override;
  [[nodiscard]] double spent() const override;
  [[nodiscard]] double share_of(double seconds) const override { return seconds / budget_.count(); }
  [[nodiscard]] std::size_t undecided() const override { return undecided_; }
  [[nodiscard]] bool over() const { return spent() >= 1; }

  // The failure of one whole run, which may take long; nothing if it holds, or `death` says how its process ended instead.
  [[nodiscard]] std::optional<scenarios::Failure> fail(const scenarios::Scenario& scenario, std::uint64_t seed,
                                                       const std::vector<scenarios::Branch>& branches,
                                                       const std::string& preemptions = "");
  [[nodiscard]] const std::string& death() const { return death_; }  // of the last run that did not end by itself
  [[nodiscard]] std::size_t runs() const { return runs_; }

 private:
  struct Job {
    const scenarios::Scenario* scenario = nullptr;
    std::uint64_t seed = 0;
    std::optional<Duration> until;  // the virtual time at which it stops
    std::vector<scenarios::Branch> branches{};
    std::string preemptions{};
  };
  // Told of the end of one job; returns the first job that is not wanted any more.
  using Ended = std::function<std::size_t(std::size_t job, std::optional<scenarios::Failure> failure)>;
  // Each run times out after `limit` of CPU time.
  void run_jobs(const std::vector<Job>& jobs, std::chrono::seconds limit, const Ended& ended);

  std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  std::chrono::duration<double> budget_;
  std::size_t processes_;
  bool has_given_processes_;
  std::function<void()> on_wait_;
  const volatile std::sig_atomic_t* stop_ = nullptr;
  std::size_t runs_ = 0;
  std::size_t undecided_ = 0;
  std::string death_;
};

}  // namespace squall::tools
