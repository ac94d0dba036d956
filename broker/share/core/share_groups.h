// The share groups in one partition of `__consumer_offsets`: their members, their assignments, and which of their partitions
// have a state in `__share_group_state`. It is pure. Each change appends Kafka's records, and takes effect by their replay.
//
// Invariant: a partition is assigned only after its state was initialised.
#pragma once

#include <expected>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/groups/core/group_extension.h"
#include "broker/groups/core/partition_set.h"
#include "broker/share/core/share_types.h"
#include "core/protocol/messages/share_group_describe.h"
#include "core/protocol/messages/share_group_heartbeat.h"

namespace squall::broker::share {

struct Rejection {
  protocol::ErrorCode error{};
  std::string message{};
};

// One step of the coordinator.
struct GroupTurn {
  const GroupMoment& at;
  GroupLog& log;
};

struct HeartbeatCall {
  const protocol::ShareGroupHeartbeatRequest& request;
  std::string_view client_id;
  std::string_view client_host;
  const GroupSettings& settings;
};

// The group's view of the state of its partitions.
struct StateDirectory {
  PartitionSet initializing{};
  PartitionSet initialized{};
  std::set<Uuid> deleting{};  // topics

  bool operator==(const StateDirectory&) const = default;
};

class ShareGroups final : public GroupExtension {
 public:
  struct Limits {
    std::size_t members_max = 200;
    Duration session_timeout = std::chrono::seconds{45};  // after a load; a heartbeat brings the group's own
    Duration check_interval = std::chrono::seconds{30};
  };

  struct Member {
    protocol::ShareGroupMemberMetadataValue metadata{};
    std::int32_t epoch = 0;
    std::int32_t previous_epoch = -1;
    PartitionSet assigned{};
    PartitionSet target{};
    Duration session_timeout{};
    Instant session_end = end_of_time;
  };

  struct Group {
    std::int32_t epoch = 1;
    std::int32_t assignment_epoch = 1;
    std::int64_t metadata_hash = 0;
    std::map<std::string, Member> members{};
    StateDirectory states{};
    // These are not stored.
    std::int32_t used_epoch = 0;  // the highest that an InitializeShareGroupState may have carried
    Instant next_check{};
  };

  explicit ShareGroups(const Limits& limits) : limits_{limits} {}

  void replay(const protocol::GroupKey& key, const protocol::GroupValue* value) override;
  void loaded(const GroupMoment& at, GroupLog& log) override;
  void tick(const GroupMoment& at, GroupLog& log) override;
  void resume(const GroupMoment& at) override;
  [[nodiscard]] Instant next_deadline() const override { return next_expiry_; }

  // The handler has validated the request's fields.
  [[nodiscard]] std::expected<protocol::ShareGroupHeartbeatResponse, Rejection> heartbeat(const GroupTurn& turn,
                                                                                          const HeartbeatCall& call);
  [[nodiscard]] std::expected<const Group*, Rejection> find(const GroupTurn& turn, const std::string& id) const;
  [[nodiscard]] static protocol::ShareGroupDescribeResponse::DescribedGroup describe(const GroupTurn& turn, const Group& group);

  // ---- the state of partitions; share_groups_state.cc ----
  [[nodiscard]] static PartitionSet subscribed_partitions(const GroupTurn& turn, const Group& group);
  // Whether the shell should compare the group's partitions with their states now. That is due regularly, because a state can
  // be lost together with its log.
  [[nodiscard]] bool take_due_check(const GroupTurn& turn, const std::string& id);
  // Returns an epoch above `stored_epoch` that no earlier call has returned, so that a delayed request is fenced.
  // Creates the group if the id is free.
  [[nodiscard]] std::expected<std::int32_t, Rejection> new_state_epoch(const GroupTurn& turn, const std::string& id,
                                                                       std::int32_t stored_epoch);
  // Leaves out the topics that no longer exist.
  [[nodiscard]] std::expected<void, Rejection> set_states(const GroupTurn& turn, const std::string& id, StateDirectory states);
  // The group must be empty.
  void remove(const GroupTurn& turn, const std::string& id);

 private:
  using Records = std::vector<TypedGroupRecord>;

  [[nodiscard]] std::expected<void, Rejection> append(GroupLog& log, const Records& records);
  [[nodiscard]] std::expected<void, Rejection> admit(const GroupTurn& turn,
                                                     const protocol::ShareGroupHeartbeatRequest& request) const;
  [[nodiscard]] std::expected<void, Rejection> update_member(const GroupTurn& turn, const HeartbeatCall& call);
  [[nodiscard]] std::expected<void, Rejection> update_targets(const GroupTurn& turn, const std::string& id);
  [[nodiscard]] std::expected<void, Rejection> reconcile(const GroupTurn& turn, const std::string& id,
                                                         const std::string& member_id);
  void begin_epoch(const GroupTurn& turn, const std::string& id, std::string_view reason);
  void remove_member(const GroupTurn& turn, const std::string& id, const std::string& member, std::string_view reason);
  void renew_session(const GroupMoment& at, Member& member);

  Limits limits_;
  std::map<std::string, Group> groups_;
  Instant next_expiry_ = end_of_time;  // no session ends before it
};

}  // namespace squall::broker::share
