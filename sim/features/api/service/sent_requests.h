// Facts from the requests that clients have sent. The service checks use them to explain what a cluster does without a fault.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "sim/engine/cluster.h"
#include "sim/features/api/service/response_reader.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

// The views point into the exchange.
struct RequestHead {
  std::string_view client_id{};
  ByteView body{};                      // the captured part
  std::string_view transactional_id{};  // of Produce and InitProducerId; only the start of a very long one
  bool waits_for_more = false;          // a Fetch needs more than one byte, or the last stable offset
  std::int32_t max_wait_ms = 0;         // of a Fetch
};

[[nodiscard]] RequestHead read_request_head(const Exchange& exchange);

// A request counts from when it is sent, because its effects can precede its response.
class AdminRequests {
 public:
  AdminRequests(Cluster& cluster, ClusterModel& model) : cluster_{cluster}, model_{model} {}

  void sent(const Exchange& exchange);
  void answered(const Exchange& exchange, const ResponseSummary& summary);
  // Forgets the reassignments that have completed and settled. Call it periodically.
  void expire();

  // `log` is a name such as "orders-0". Operator steps are not included, because they end the quiet period.
  [[nodiscard]] bool is_reassigned(std::string_view log) const { return reassigned_.contains(log); }
  // Requested changes may be written to the metadata until then.
  [[nodiscard]] Instant writes_until() const { return writes_until_; }

 private:
  struct Reassignment {
    std::string topic{};
    std::size_t partition = 0;
    int requests = 0;  // that were not rejected
    Instant active_at{};
  };

  // Adds a request's reassignments, or with `response` removes the rejected ones.
  void count_reassignments(const Exchange& exchange, const ResponseSummary* response);

  Cluster& cluster_;
  ClusterModel& model_;
  std::map<std::string, Reassignment, std::less<>> reassigned_;
  Instant writes_until_{};
};

}  // namespace squall::scenarios
