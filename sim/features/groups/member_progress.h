// The check `group_members_progress`: while no fault is active and its members are well-behaved, a group needs no timeout and
// finishes its rebalances. Groups whose own timeouts are too short for the run's hardware are exempt.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "sim/engine/cluster.h"
#include "sim/features/groups/nodes/audit_step.h"
#include "sim/model/quiet_periods.h"

namespace squall::scenarios {

class MemberProgress {
 public:
  MemberProgress(const Cluster& cluster, const QuietPeriods& quiet, CheckList& checks)
      : cluster_{cluster}, quiet_{quiet}, check_{checks, group_members_progress_check} {
    check_.needs("a rebalance in a quiet period, of a group whose timeouts exceed a normal response time");
  }

  // As in `AuditHost`.
  void member_timed_out(const std::string& group, const std::string& client_id, const MemberTimeout& timeout);
  void membership_work(const std::string& group);
  // A coordinator has loaded, or topics have changed: groups have a reason to rebalance.
  void cluster_changed() { cluster_changed_ = cluster_.now(); }

 private:
  struct Work {
    Instant since{};  // the last cause
    std::int64_t count = 0;
  };

  [[nodiscard]] bool has_workable_timeouts(const WorkloadPlan& workload) const;

  const Cluster& cluster_;
  const QuietPeriods& quiet_;
  Check check_;
  Instant cluster_changed_{};
  std::map<std::string, Work, std::less<>> work_;
};

}  // namespace squall::scenarios
