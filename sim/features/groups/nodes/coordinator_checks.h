// The checks on the decisions of group coordinators. docs/reference/checks.md lists their rules.
#pragma once

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo group_responses_committed_check{
    "group_responses_committed", CheckKind::safety, Listed::with_inspector,
    "A group coordinator returns only offsets, assignments and epochs that are committed."};
inline const CheckInfo group_state_matches_log_check{
    "group_state_matches_log", CheckKind::safety, Listed::with_inspector,
    "A group coordinator loads its whole log, and its state and responses match that log."};
inline const CheckInfo group_errors_correct_check{
    "group_errors_correct", CheckKind::safety, Listed::with_inspector,
    "A group request fails exactly when the protocol requires it, and with the required error."};
inline const CheckInfo group_membership_valid_check{
    "group_membership_valid", CheckKind::safety, Listed::with_inspector,
    "A member is added only by its own join, and removed only if it leaves, is replaced or times out."};
inline const CheckInfo group_timeouts_enforced_check{"group_timeouts_enforced", CheckKind::liveness, Listed::with_inspector,
                                                     "A group coordinator enforces session and rebalance timeouts on time."};
inline const CheckInfo group_rebalances_valid_check{
    "group_rebalances_valid", CheckKind::safety, Listed::with_inspector,
    "A group rebalances exactly when it has a cause, and its generation or epoch then grows by one."};
inline const CheckInfo group_assignments_valid_check{
    "group_assignments_valid", CheckKind::safety, Listed::with_inspector,
    "Assignments are disjoint and within subscriptions, and members reconcile as KIP-848 specifies."};
inline const CheckInfo group_offsets_retained_check{
    "group_offsets_retained", CheckKind::safety, Listed::with_inspector,
    "A committed offset is stored as it was sent, and expires exactly as KIP-211 specifies."};
inline const CheckInfo group_requests_answered_check{"group_requests_answered", CheckKind::liveness, Listed::with_inspector,
                                                     "A group request waits only for other members or for replication."};
inline const CheckInfo group_members_progress_check{
    "group_members_progress", CheckKind::liveness, Listed::with_inspector,
    "Without faults, no healthy member times out and no group keeps rebalancing."};

struct CoordinatorChecks {
  CheckList& list;
  Check committed{list, group_responses_committed_check};
  Check matches_log{list, group_state_matches_log_check};
  Check errors{list, group_errors_correct_check};
  Check membership{list, group_membership_valid_check};
  Check timeouts{list, group_timeouts_enforced_check};
  Check rebalances{list, group_rebalances_valid_check};
  Check assignments{list, group_assignments_valid_check};
  Check offsets{list, group_offsets_retained_check};
  Check answered{list, group_requests_answered_check};
};

}  // namespace squall::scenarios
