// Tracks the reads from a healthy object store that a fault on a broker has failed. They explain KAFKA_STORAGE_ERROR for
// their partitions.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "sim/engine/cluster.h"
#include "sim/features/api/service/response_reader.h"
#include "sim/model/quiet_periods.h"

namespace squall::scenarios {

class RemoteReadFailures {
 public:
  // `event` is a server's remote-read-failed.
  void note(const QuietPeriods& quiet, const runtime::ProductEvent& event);
  // Whether the KAFKA_STORAGE_ERROR of this partition is explained.
  [[nodiscard]] bool explain(Cluster& cluster, const Exchange& exchange, const ResponsePart& partition) const;

 private:
  struct Failure {
    Instant at;
    std::string partition;
    std::string object;
    bool is_excused = false;
  };

  std::map<NodeIndex, std::deque<Failure>> failures_;  // by server, oldest first
};

}  // namespace squall::scenarios
