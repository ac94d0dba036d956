// The check `recovers` for server programs, on the metadata that their brokers report.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/engine/run_driver.h"
#include "sim/features/replication/nodes/recovers.h"

namespace squall::scenarios {

class IsrRecovery {
 public:
  IsrRecovery(Cluster& cluster, RunDriver& driver, CheckList& checks) : cluster_{cluster}, driver_{driver}, recovers_{checks} {}

  void healed();
  void sample();
  // Advances the run until every ISR has been complete, or the check has failed.
  void await();
  // Requires complete ISRs once more. A replica that stopped fetching before the heal may have left its ISR only after it.
  void confirm();

 private:
  void begin(std::optional<Duration> bound);
  // The sum of the offsets by which the replicas that are out of sync lag their leaders.
  [[nodiscard]] std::int64_t total_lag() const;

  Cluster& cluster_;
  RunDriver& driver_;
  Recovers recovers_;
  Instant healed_at_{};
  std::optional<Instant> deadline_;  // empty while it does not wait
  std::int64_t lag_ = 0;             // at the last deadline; a smaller lag extends the next one
  bool is_announced_ = false;
};

}  // namespace squall::scenarios
