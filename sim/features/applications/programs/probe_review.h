// Reports the restarts that a liveness probe has caused, those of them that were needless, and the hangs that it has missed.
#pragma once

#include <map>
#include <string>

#include "sim/features/applications/programs/application_replica.h"
#include "sim/features/applications/traffic/traffic_watch.h"

namespace squall::scenarios {

class ProbeReview {
 public:
  ProbeReview(const Cluster& cluster, TrafficWatch& traffic) : cluster_{cluster}, traffic_{traffic} {}

  // Call it for each result of the replica's probe.
  void probed(const ApplicationReplica& replica);

 private:
  // A stop during a fault of other nodes. The next process shows whether it has helped.
  struct Stop {
    TrafficSource source;
    std::string evidence;
    RecordIndex fault = not_recorded;
  };

  [[nodiscard]] RecordIndex active_fault_elsewhere(const ApplicationReplica& replica) const;
  // The work that the process did after its probe had begun to fail, such as "commits of orders". Empty if it did none.
  [[nodiscard]] std::string work_while_failing(const ApplicationReplica& replica) const;

  const Cluster& cluster_;
  TrafficWatch& traffic_;
  std::map<NodeIndex, Stop> stops_;
};

[[nodiscard]] TrafficSource traffic_source_of(const ApplicationReplica& replica);
// Call it for a running replica that is known to hang.
void report_if_probe_missed_hang(const ApplicationReplica& replica, TrafficWatch& traffic);

}  // namespace squall::scenarios
