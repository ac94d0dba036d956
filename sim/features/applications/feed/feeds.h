// Runs the `feed` workloads of a scenario on the control client, which no fault kills.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "core/base/time.h"

namespace squall::scenarios {

class ClusterRun;
class ImpactMeter;

// Writes `preload` in the stage `track`, starts in `started`, and has finished after the early turn of `writers_stop`.
// Registers nothing if the scenario has no feed.
class Feeds {
 public:
  Feeds(ClusterRun& run, ImpactMeter& impact);
  ~Feeds();
  Feeds(const Feeds&) = delete;
  Feeds& operator=(const Feeds&) = delete;

  // Postpones the feeds without an end, as if they had run at no more than `rate` (in thousandths per second) for `time`.
  void slow_down(std::int64_t rate, Duration time);
  // An operator has deleted it, so its records are not lost.
  void topic_deleted(const std::string& topic);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace squall::scenarios
