// Validates each step of the coordinator for one KIP-848 group, including its members that use the classic protocol.
//
// The log holds the whole state of such a group except its deadlines, so the audit validates the records of each step.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "sim/features/groups/nodes/audit_step.h"

namespace squall::scenarios {

class ConsumerAudit {
 public:
  struct Timers {
    Duration session_timeout{};
    Duration rebalance_timeout{};
    Instant renewed{};                    // the session lasts at least from here
    std::optional<Instant> last_request;  // that was accepted; it may have renewed the session too
    Instant revocation_ends = end_of_time;
    Instant join_ends = end_of_time;  // of a classic member, as is the next
    Instant sync_ends = end_of_time;
    std::int64_t connection = 0;  // of its last ConsumerGroupHeartbeat
  };

  // Starts from the log, after a load or an upgrade, and compares the coordinator's state with it.
  void adopt(const AuditStep& step);
  void follow(const AuditStep& step);
  // The group has been deleted, or has become a classic group, in this step.
  void check_downgrade(const AuditStep& step) const;
  // Timers were suspended, and restart. KIP-848 members get the group's current `session_timeout`.
  void resume(Instant now, const LoggedGroup& log, Duration session_timeout);
  void topics_changed() { topics_may_have_changed_ = true; }

  [[nodiscard]] std::int32_t epoch() const { return epoch_; }
  [[nodiscard]] const auto& timers() const { return timers_; }
  // The coordinator must act by then.
  [[nodiscard]] Instant deadline() const;

 private:
  // The member that an accepted ConsumerGroupHeartbeat or JoinGroup reconciles.
  struct Caller {
    std::string id;
    std::optional<AssignedPartitions> reported;  // what it owns, if the request says so
    const LoggedMember* before = nullptr;        // null for a new member
    bool replaces = false;                       // `before` is an earlier member with the same instance id
  };
  using TopicSizes = std::map<Uuid, std::int32_t>;

  [[nodiscard]] static std::optional<Caller> caller_of(const AuditStep& step);
  // Returns whether members or subscriptions have changed.
  bool follow_members(const AuditStep& step, const std::optional<Caller>& caller);
  void check_removal(const AuditStep& step, const std::string& id, const LoggedMember& member) const;
  void check_leave(const AuditStep& step);
  void follow_epoch(const AuditStep& step, bool members_changed, bool reconciles);
  void follow_caller(const AuditStep& step, const Caller& caller);
  void follow_classic_request(const AuditStep& step);
  Timers& renew(const AuditStep& step, const std::string& id, const LoggedMember& member);

  // ---- consumer_audit_assignments.cc ----
  [[nodiscard]] static TopicSizes subscribed_topics(const AuditStep& step);
  static void check_state(const AuditStep& step, const std::string& id);
  static void check_targets(const AuditStep& step, const TopicSizes& topics);
  static void check_reconciliation(const AuditStep& step, const Caller& caller);
  static void check_heartbeat_response(const AuditStep& step, const Caller& caller, bool new_connection);
  static void check_sync_response(const AuditStep& step, const std::string& id);

  std::int32_t epoch_ = 0;
  std::map<std::string, Timers, std::less<>> timers_;
  std::optional<TopicSizes> topics_;  // for which the target was computed; unknown after a load
  bool topics_may_have_changed_ = true;
};

}  // namespace squall::scenarios
