// The checks on the decisions of group coordinators. The code in checks/groups/ and inspection/coordinator_watch.h evaluates
// them; docs/internals/groups.md lists their rules.
#pragma once

#include <string>
#include <utility>

#include "harness/verdict/check_list.h"

namespace squall::scenarios {

class CoordinatorCheck final : public Check {
 public:
  using Check::Check;

  void passed() { count(); }
  void failed(Instant at, std::string what) {
    count();
    violated(at, std::move(what));
  }
};

struct CoordinatorChecks {
  explicit CoordinatorChecks(CheckList& its_list) : list{its_list} {}

  CheckList& list;
  CoordinatorCheck* committed = list.add<CoordinatorCheck>(
      "group_responses_committed", "A group coordinator returns only offsets, assignments and epochs that are committed.");
  CoordinatorCheck* matches_log = list.add<CoordinatorCheck>(
      "group_state_matches_log", "A group coordinator loads its whole log, and its state and responses match that log.");
  CoordinatorCheck* errors = list.add<CoordinatorCheck>(
      "group_errors_correct", "A group request fails exactly when the protocol requires it, and with the required error.");
  CoordinatorCheck* membership = list.add<CoordinatorCheck>(
      "group_membership_valid",
      "A member is added only by its own join, and removed only if it leaves, is replaced or times out.");
  CoordinatorCheck* timeouts = list.add<CoordinatorCheck>(
      "group_timeouts_enforced", "A group coordinator enforces session and rebalance timeouts on time.");
  CoordinatorCheck* rebalances = list.add<CoordinatorCheck>(
      "group_rebalances_valid",
      "A group rebalances exactly when it has a cause, and its generation or epoch then grows by one.");
  CoordinatorCheck* assignments = list.add<CoordinatorCheck>(
      "group_assignments_valid",
      "Assignments are disjoint and within subscriptions, and members reconcile as KIP-848 specifies.");
  CoordinatorCheck* offsets = list.add<CoordinatorCheck>(
      "group_offsets_retained", "A committed offset is stored as it was sent, and expires exactly as KIP-211 specifies.");
  CoordinatorCheck* answered =
      list.add<CoordinatorCheck>("group_requests_answered", "A group request waits only for other members or for replication.");
  CoordinatorCheck* progress = list.add<CoordinatorCheck>(
      "group_members_progress", "Without faults, no healthy member times out and no group keeps rebalancing.");
};

}  // namespace squall::scenarios
