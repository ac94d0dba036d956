// Checks the two-phase commit of server programs at the end of a run. Their commits are not seen, so it replays the leaders'
// writes in their order, without those that the final logs lack.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "sim/features/servers/audits/audit_scope.h"

namespace squall::scenarios {

// Whether the batch's write may have ended with an error for its coordinator. `disturbed_until` is the end of the last fault
// before the coordinator's next write.
[[nodiscard]] bool may_be_unconfirmed(const WrittenBatch& batch, std::size_t replicas, Instant disturbed_until);

class TransactionAudit {
 public:
  explicit TransactionAudit(const AuditScope& scope) : scope_{scope} {}

  void appended(const SegmentAppend& append);
  // Returns the reason if the writes cannot be replayed.
  [[nodiscard]] std::optional<std::string> replay() const;

 private:
  [[nodiscard]] bool may_have_lost_records(const Subject& log) const;

  AuditScope scope_;
  std::set<std::string> logs_;                        // with states or transactional batches
  std::map<std::uint64_t, Instant> disturbed_until_;  // when each batch of states was written, by its number
};

}  // namespace squall::scenarios
