// Finds requests, rebalances and fencing that repeat while the cluster is healthy.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/features/applications/traffic/client_activity.h"

namespace squall::scenarios {

class ClientLoops {
 public:
  explicit ClientLoops(FindingLog& findings) : findings_{findings} {}

  // The request failed, or was a look-up that a client needs only once in a while. `api` must outlive this object.
  void unproductive_request(const ClientActivity& client, std::string_view api, std::string_view error, Instant now);
  void generation_joined(const ClientActivity& client, const std::string& group, std::int32_t generation, Instant now);
  // The client has taken an id that fences its earlier holder. `setting` is a literal that names the kind of id.
  void identity_taken(const ClientActivity& client, std::string_view setting, const std::string& id, Instant now);

 private:
  struct Window {
    Instant since{};
    std::int64_t count = 0;

    // Counts an event. Returns true, and starts again, at the `limit`th within `length` of healthy time.
    bool fills(const HealthyPeriod& health, std::int64_t limit, Duration length, Instant now);
  };

  FindingLog& findings_;
  std::map<std::pair<std::size_t, std::string_view>, Window> requests_;  // by client and API
  std::map<std::string, std::pair<std::int32_t, Window>> groups_;        // with the last generation
  std::map<std::pair<std::string_view, std::string>, std::pair<const ClientActivity*, Window>> holders_;
};

}  // namespace squall::scenarios
