// Starts each episode of a run when the applications have recovered from the one before.
//
// A later restart or rebalance could cure a hang or repair a loss. So any sign of a failure ends the fault phase, and leaves
// the verdict to the checks at the end of the run.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/engine/cluster_run.h"
#include "sim/engine/faults/episode_faults.h"
#include "sim/features/applications/feed/feeds.h"
#include "sim/features/applications/outcome/outcomes.h"
#include "sim/features/applications/programs/steady_watch.h"
#include "sim/features/applications/traffic/traffic_watch.h"

namespace squall::scenarios {

class EpisodeSequence {
 public:
  // Registers nothing if no fault has an episode.
  EpisodeSequence(ClusterRun& run, Deployments& deployments, TrafficWatch& traffic, Outcomes& outcomes, Feeds& feeds);
  EpisodeSequence(const EpisodeSequence&) = delete;
  EpisodeSequence& operator=(const EpisodeSequence&) = delete;

  // Changes only between two steps of the driver.
  [[nodiscard]] bool is_over() const { return is_over_; }

 private:
  // What the present episode waits for.
  enum class Stage : std::uint8_t { faults, cluster, steady_work, backlog, results, nothing };

  void start(std::int64_t number);
  void enter(Stage stage);
  void sample();
  // Returns whether a fault is about to be injected.
  bool await_faults();
  void await_recovery();
  void await_results();
  [[nodiscard]] bool are_replicas_ready() const;
  [[nodiscard]] bool keeps_failing() const;

  ClusterRun& run_;
  Cluster& cluster_ = run_.cluster;
  Deployments& deployments_;
  TrafficWatch& traffic_;
  Outcomes& outcomes_;
  Feeds& feeds_;
  EpisodeFaults faults_;
  std::int64_t waiting_rate_ = 0;
  Stage stage_ = Stage::faults;
  Instant stage_start_{};
  Instant next_poll_{};
  Instant inputs_until_{};  // the inputs before this time must be finished
  std::optional<SteadyWatch> steady_;
  bool is_over_ = false;
};

}  // namespace squall::scenarios
