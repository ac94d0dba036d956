// A model of one classic group that validates each step of the coordinator (KIP-62, KIP-345, KIP-394, KIP-814).
//
// The model derives members, waiting requests and deadlines from requests and responses. It takes the state, generation and
// leader from the coordinator, after it has validated the transition.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/features/groups/nodes/audit_step.h"

namespace squall::scenarios {

struct ClassicModel {
  struct Member {
    std::optional<std::string> instance;
    std::string client_id;
    std::string first_client_id;  // descriptions keep it when a static member returns
    std::vector<broker::ClassicProtocol> protocols;
    ByteBuffer assignment;
    Duration session_timeout{};
    Duration rebalance_timeout{};
    Duration timeout_while_new = std::chrono::minutes{5};  // Kafka's NEW_MEMBER_JOIN_TIMEOUT_MS, until a heartbeat
    Instant renewed{};                                     // the session lasts at least from here
    std::optional<Instant> last_request;                   // that was accepted; it may have renewed the session too
    std::optional<broker::GroupRequestId> join;            // requests that wait for a response
    std::optional<broker::GroupRequestId> sync;
    bool is_new = false;  // it has not been part of a generation yet
    bool owes_sync = false;

    // When the session ends if it was last renewed at `since`.
    [[nodiscard]] Instant session_end(Instant since) const;
  };
  // The first rebalance of an empty group lasts at least until `ends`, and is extended while members arrive (KIP-134).
  struct InitialDelay {
    Instant ends{};
    Duration left{};  // for extensions
    bool member_arrived = false;
  };

  broker::ClassicState state = broker::ClassicState::empty;
  std::int32_t generation = 0;
  std::optional<std::string> leader;
  std::optional<std::string> protocol;
  std::string protocol_type;
  std::optional<std::int64_t> first_join_ms;  // counts as the time at which a group without a record became empty
  bool has_assignment = true;                 // the leader has assigned this generation
  std::map<std::string, Member, std::less<>> members;
  std::map<std::string, Instant, std::less<>> pending;  // KIP-394 member ids, and when they expire
  Instant join_ends = end_of_time;
  Instant sync_ends = end_of_time;  // for the members that owe a SyncGroup
  std::optional<InitialDelay> initial;
};

class ClassicAudit {
 public:
  // Starts from the coordinator's state, after a load or a change of protocol, and compares that with the log.
  void adopt(const AuditStep& step);
  // Starts as an empty group that continues at `generation`.
  void reset(std::int32_t generation);
  // The coordinator has dropped the group, which has neither members nor records.
  void forget();
  void follow(const AuditStep& step);
  // The group has become a KIP-848 group in this step.
  void check_upgrade(const AuditStep& step) const;
  // Timers were suspended, and restart.
  void resume(Instant now);

  [[nodiscard]] const ClassicModel& model() const { return model_; }
  // The coordinator must act by then.
  [[nodiscard]] Instant deadline() const;

 private:
  using Member = ClassicModel::Member;
  struct Causes {
    const char* requires_rebalance = nullptr;
    bool permits_rebalance = false;
    bool leader_assigned = false;
  };

  void note_request(const AuditStep& step);
  void follow_pending(const AuditStep& step);
  void follow_join(const AuditStep& step, Causes& causes);
  Member& admit(const AuditStep& step, const protocol::JoinGroupRequest& request, const std::string& id, Causes& causes);
  void follow_sync(const AuditStep& step, Causes& causes);
  void follow_removals(const AuditStep& step, Causes& causes);
  void check_eviction(const AuditStep& step, const std::string& id, const Member& member) const;
  void check_transition(const AuditStep& step, const Causes& causes) const;
  void follow_responses(const AuditStep& step);
  void follow_state(const AuditStep& step, bool all_joined);
  void check_waiting(const AuditStep& step) const;
  void check_log(const AuditStep& step) const;
  [[nodiscard]] bool all_joined() const;
  [[nodiscard]] Duration rebalance_timeout() const;

  ClassicModel model_;
};

}  // namespace squall::scenarios
