// The phases of a run, in order. Each runs its stages (hooks.h) on every cluster, and does nothing once the run is stopped.
#pragma once

#include <expected>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/engine/cluster_run.h"

namespace squall::scenarios {

class RunPhases {
 public:
  explicit RunPhases(std::vector<ClusterRun*> clusters) : clusters_{std::move(clusters)}, first_{*clusters_.front()} {}

  // Starts the servers, and creates the topics, users and znodes.
  [[nodiscard]] std::expected<void, LanguageError> set_up();
  // Runs the workloads and the faults for `run.duration`, or for as long as `advance` (may be empty) takes.
  void run_under_faults(const std::function<void()>& advance);
  // Heals all faults. Every partition and every group must recover.
  void recover();
  // Stops the writers, lets the readers catch up, and stops them too.
  void end_workloads();
  // Reads all data, compares the servers, and stops them.
  void verify_and_stop(bool has_apache_kafka);

  // The number of faults before the harness isolated a server itself.
  [[nodiscard]] std::optional<std::size_t> scenario_faults() const { return scenario_faults_; }

 private:
  void for_each(const std::function<void(ClusterRun&)>& action);
  void run_stages(std::initializer_list<RunStage> stages);
  void announce(std::string phase);
  void heal_and_finish_steps();

  std::vector<ClusterRun*> clusters_;
  ClusterRun& first_;
  std::optional<std::size_t> scenario_faults_;
};

}  // namespace squall::scenarios
