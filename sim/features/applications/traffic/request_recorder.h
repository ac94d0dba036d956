// Builds a RequestLog of bounded size.
#pragma once

#include <map>
#include <set>

#include "sim/features/applications/traffic/traffic_profile.h"
#include "sim/features/applications/traffic/traffic_source.h"

namespace squall::scenarios {

class RequestRecorder {
 public:
  void add(TrafficConnectionId connection, LoggedRequest request);
  // A fault or a process started or ended. The requests around it are the last to be dropped.
  void mark(Instant at) { marks_.insert(at); }
  [[nodiscard]] RequestLog log() const;

 private:
  void drop_some();

  RequestLog log_;
  std::map<TrafficConnectionId, std::size_t> last_entries_;
  std::set<Instant> marks_;
};

}  // namespace squall::scenarios
