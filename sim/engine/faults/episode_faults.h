// Arms the faults of one episode after the other. Its owner decides when the run has recovered from each.
#pragma once

#include <cstdint>
#include <string>

#include "sim/engine/cluster_run.h"

namespace squall::scenarios {

// The number of the next episode, or 0 if there is none. The first is 1, even if it has no fault.
[[nodiscard]] std::int64_t episode_after(const Plan& plan, std::int64_t number);
[[nodiscard]] std::string episode_start_text(std::int64_t number);

class EpisodeFaults {
 public:
  // An episode waits for a trigger until `trigger_limit` after its last injection. The object must outlive the fault phase.
  EpisodeFaults(ClusterRun& run, Duration trigger_limit);
  EpisodeFaults(const EpisodeFaults&) = delete;
  EpisodeFaults& operator=(const EpisodeFaults&) = delete;

  void start(std::int64_t number);
  [[nodiscard]] std::int64_t number() const { return number_; }
  // The latest episode that has injected a fault.
  [[nodiscard]] std::int64_t last_injected() const { return last_injected_; }
  // The time of the episode's last injection, or of its start.
  [[nodiscard]] Instant injected_at() const { return injected_at_; }
  // Whether the present episode still waits for this fault.
  [[nodiscard]] bool awaits(const FaultStatus& status) const;
  // Notes that the run ends without this episode. It can then pass only with `expect.faults_min = 0`.
  void leave_out(std::int64_t number, std::string_view reason);

 private:
  ClusterRun& run_;
  Cluster& cluster_ = run_.cluster;
  Duration trigger_limit_;
  std::int64_t number_ = 0;
  std::int64_t last_injected_ = 0;
  Instant injected_at_{};
};

}  // namespace squall::scenarios
