// The check `group_members_progress`: while no fault is active and its members are well-behaved, a group needs no timeout and
// finishes its rebalances. Groups whose own timeouts are too short for the run's hardware are exempt.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "harness/engine/context.h"
#include "harness/features/groups/nodes/audit_step.h"

namespace squall::scenarios {

class MemberProgress {
 public:
  explicit MemberProgress(RunContext& run) : run_{run} {}

  // As in `AuditHost`.
  void member_timed_out(const std::string& group, const std::string& client_id, const MemberTimeout& timeout);
  void membership_work(const std::string& group);
  // A coordinator has loaded, or topics have changed: groups have a reason to rebalance.
  void cluster_changed() { cluster_changed_ = run_.now(); }

 private:
  struct Work {
    Instant since{};  // the last cause
    std::int64_t count = 0;
  };

  [[nodiscard]] bool has_workable_timeouts(const WorkloadPlan& workload) const;

  RunContext& run_;
  Instant cluster_changed_{};
  std::map<std::string, Work, std::less<>> work_;
};

}  // namespace squall::scenarios
