#include "sim/search/aimed/pattern_goals.h"

#include <algorithm>

#include "core/protocol/error_code.h"
#include "sim/scenario/language/met_errors.h"

namespace squall::scenarios {
namespace {

struct PatternGoal {
  std::vector<std::string_view> patterns;
  std::vector<protocol::ErrorCode> errors;
  std::vector<std::string_view> others{};
};

std::vector<PatternGoal> pattern_goals() {
  using enum protocol::ErrorCode;
  return {
      {{"leader-crash", "coordinator-crash", "rolling-crash", "cluster-restart", "rolling-restart"},
       {not_leader_or_follower, not_coordinator, coordinator_not_available, leader_not_available},
       {met::disconnect}},
      {{"connection-reset", "repeated-resets", "idle-closes", "refused-connections"}, {}, {met::disconnect}},
      {{"network-outage", "broker-pause"}, {}, {met::disconnect, met::timeout}},
      {{"leader-isolated"}, {not_leader_or_follower, fenced_leader_epoch, request_timed_out}, {met::timeout}},
      {{"leader-moves", "leader-moves-at-start", "leader-change-errors"},
       {not_leader_or_follower, fenced_leader_epoch, unknown_leader_epoch}},
      {{"coordinator-moves", "transaction-coordinator-moves"}, {not_coordinator, coordinator_load_in_progress}},
      {{"leaderless-partitions", "single-replica"}, {leader_not_available}},
      {{"pause-past-session"}, {unknown_member_id, illegal_generation, fenced_member_epoch, member_id_required}},
      {{"pause-past-transaction"}, {producer_fenced, invalid_producer_epoch, invalid_txn_state, transaction_abortable}},
      {{"changed-addresses", "reused-addresses"}, {}, {met::new_address}},
      {{"recreated-topic"}, {unknown_topic_or_partition, unknown_topic_id, inconsistent_topic_id, offset_out_of_range}},
      {{"expiring-token"}, {sasl_authentication_failed}, {met::new_login}},
  };
}

}  // namespace

std::vector<std::string_view> goals_of(std::string_view pattern) {
  for (PatternGoal& goal : pattern_goals()) {
    if (std::ranges::count(goal.patterns, pattern) == 0) continue;
    for (const protocol::ErrorCode error : goal.errors) goal.others.push_back(protocol::to_string(error));
    return goal.others;
  }
  return {};
}

}  // namespace squall::scenarios
