// The groups of one partition of `__consumer_offsets`: who is in them, who does what, and how far they have come.
//
// Pure: decide, log, replay. A step decides and yields records and replies; what the records say is replayed at once, so that
// the next step goes by it; the shell appends them, and lets each reply go when the records before its `after` are committed.
// What was replied can therefore never be lost; and if records cannot be appended, the shell throws the instance away and
// loads another one from the log.
//
// Time is one deadline: `tick` is due then, for whatever it may be.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/groups/core/classic_group.h"
#include "broker/groups/core/consumer_group.h"
#include "broker/groups/core/group_extension.h"
#include "broker/groups/core/types.h"
#include "core/base/random.h"
#include "core/protocol/messages/group_records.h"

namespace squall::broker {

// The reason in a `GroupNews` about a record that was not written, and that no request gets an error for.
inline constexpr std::string_view record_too_large_reason = "record-too-large";

struct CommittedOffset {
  std::int64_t offset = -1;
  std::int32_t leader_epoch = -1;
  std::string metadata;
  std::int64_t committed_ms = -1;
  std::int64_t expires_ms = -1;  // only if the client said so, as old ones could
  // In a KIP-848 group, the epoch of the commit. It is not stored: after loading it is the group's epoch at that time.
  std::int32_t member_epoch = 0;
  Uuid topic_id{};  // zero in records before version 4

  // Both are false without a topic id. `topic` is the name under which the offset is stored.
  [[nodiscard]] bool is_of_current_topic(const GroupTopics& topics, std::string_view topic) const;
  [[nodiscard]] bool is_of_deleted_topic(const GroupTopics& topics, std::string_view topic) const {
    return !topic_id.is_zero() && !is_of_current_topic(topics, topic);
  }
};
using GroupOffsets = std::map<std::string, std::map<std::int32_t, CommittedOffset>, std::less<>>;

// An offset that was committed in a transaction that is still open.
struct PendingOffset {
  ProducerId producer_id = no_producer;
  CommittedOffset value;
  bool superseded = false;  // a later commit has taken effect, so this one never will
};
// By topic and partition. Each list is in log order, is not empty, and has a producer at most once.
using PendingOffsets = std::map<std::pair<std::string, std::int32_t>, std::vector<PendingOffset>>;

// A share or streams group, of which the coordinator knows only the id and the keys (reserved_groups.cc).
struct ReservedGroup {
  bool is_share = false;
  std::map<std::string, protocol::GroupKey> keys{};  // of its records, by encoded key
  // Without an extension, stored members count until then. Their records stay for Kafka.
  Instant sessions_end = end_of_time;
  bool is_served = false;  // by the extension
  std::size_t members = 0;

  [[nodiscard]] bool has_members() const { return is_served ? members > 0 : sessions_end != end_of_time; }
  [[nodiscard]] std::string_view type() const { return is_share ? "share" : "streams"; }
};

using GroupIds = std::set<std::string, std::less<>>;

struct ListedGroup {
  std::string id;
  std::string protocol_type;
  std::string_view state;
  std::string_view type;
};

// For metrics. It counts from the load of the coordinator.
struct GroupActivity {
  std::uint64_t rebalances = 0;
  std::uint64_t rewinds = 0;
  std::uint64_t rewound_records = 0;

  void note_commit(const GroupOffsets& offsets, std::string_view topic, std::int32_t partition, std::int64_t offset,
                   Uuid topic_id);
};

class GroupCoordinator {
 public:
  // `random` makes member ids.
  GroupCoordinator(const GroupConfig& config, Random random) : config_{config}, random_{random} {}

  // ---- loading ----
  // The records of the log in their order; null: a tombstone. Those of kinds that are not known are passed over.
  void replay(const protocol::GroupKey& key, const protocol::GroupValue* value);
  // The same for a record of a transactional batch, and for a marker.
  void replay_pending(ProducerId producer, const protocol::OffsetCommitKey& key, const protocol::OffsetCommitValue& value);
  void replay_marker(ProducerId producer, bool commit);
  // All have been: members have their whole session from now on.
  GroupEffects loaded(const GroupMoment& at);

  // ---- requests: each is replied to once, by this step or a later one ----
  GroupEffects step(const GroupCall& call, const protocol::JoinGroupRequest& request);
  GroupEffects step(const GroupCall& call, const protocol::SyncGroupRequest& request);
  GroupEffects step(const GroupCall& call, const protocol::HeartbeatRequest& request);
  // As from version 3 on, with a list of members.
  GroupEffects step(const GroupCall& call, const protocol::LeaveGroupRequest& request);
  // The shell has validated the topics, and has set both their names and their ids.
  GroupEffects step(const GroupCall& call, const protocol::OffsetCommitRequest& request);
  GroupEffects step(const GroupCall& call, const FetchGroupOffsets& request);
  GroupEffects step(const GroupCall& call, const protocol::OffsetDeleteRequest& request);
  GroupEffects step(const GroupCall& call, const protocol::ConsumerGroupHeartbeatRequest& request);
  GroupEffects step(const GroupCall& call, const DescribeGroup& request);
  GroupEffects step(const GroupCall& call, const DescribeConsumerGroup& request);
  GroupEffects step(const GroupCall& call, const DeleteGroup& request);

  // The shell has verified the transaction, and has checked that the log will accept the producer's epoch.
  GroupEffects step(const GroupCall& call, const TransactionalCommit& request);
  GroupEffects end_transaction(GroupRequestId request, const OffsetsMarker& marker);
  // One step of the extension.
  GroupEffects extend(const std::function<void(GroupLog&)>& step);

  // ---- other events ----
  // At `next_deadline`.
  GroupEffects tick(const GroupMoment& at);
  // One slice of a tick: the due timers of these groups, and their retention check if requested.
  GroupEffects tick(const GroupMoment& at, const GroupIds& ids, bool checks_retention);
  // Members were refused for a while, and could not say that they were there: they have their whole time again.
  void resume(const GroupMoment& at);
  // Deletes the offsets of `topics`, except those that were committed for a re-created topic in `current`.
  GroupEffects topics_deleted(const std::set<std::string>& topics, const GroupTopics& current);
  GroupEffects topics_deleted(const std::set<std::string>& topics, const GroupTopics& current, const GroupIds& ids);
  // Topics were made, or have more partitions: groups hear of it with the next heartbeat of a member.
  void topics_changed();

  // ---- questions ----
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] Instant next_retention_check() const { return offsets_check_; }
  // At most `count` groups: those whose timers have been due longest, or those from `first` on.
  [[nodiscard]] GroupIds due_groups(Instant now, std::size_t count) const;
  [[nodiscard]] GroupIds groups_from(std::string_view first, std::size_t count) const;
  [[nodiscard]] std::vector<ListedGroup> list() const;  // by id
  [[nodiscard]] std::size_t size() const { return groups_.size(); }
  [[nodiscard]] std::set<std::string> committed_topics() const;
  [[nodiscard]] bool has_offset_of_deleted_topic(std::string_view group, const GroupTopics& topics) const;
  [[nodiscard]] GroupPosition position() const { return position_; }
  [[nodiscard]] bool belongs_to_extension(std::string_view group) const;
  void check_invariants() const;

  struct Group {
    std::string id;
    ClassicGroup classic;                   // empty if it is of the other protocol
    std::optional<ConsumerGroup> consumer;  // KIP-848
    GroupOffsets offsets;
    PendingOffsets pending_offsets;
    bool recorded = false;      // the log has a record of it, besides its offsets
    GroupPosition written = 0;  // the last record about it: what is said of it must not leave before
    Instant alarm = end_of_time;
    GroupActivity activity;
    std::optional<ReservedGroup> reserved{};

    [[nodiscard]] ListedGroup listed() const;
    [[nodiscard]] bool is_share() const { return reserved && reserved->is_share; }
    [[nodiscard]] bool has_members() const {
      return classic.state != ClassicState::empty || (consumer && !consumer->members.empty()) ||
             (reserved && reserved->has_members());
    }
    [[nodiscard]] Instant deadline() const {
      if (reserved) return reserved->sessions_end;
      return consumer ? std::min(classic.deadline(), consumer->deadline()) : classic.deadline();
    }
  };
  [[nodiscard]] const std::map<std::string, Group, std::less<>>& groups() const { return groups_; }

 private:
  // What a request is refused with.
  struct Refusal {
    protocol::ErrorCode error = protocol::ErrorCode::none;
    std::string message{};
  };
  using Verdict = std::optional<Refusal>;

  // Versions of the records: those that every Kafka since 2.3 reads.
  static constexpr std::int16_t group_metadata_version = 3;
  static constexpr std::int16_t offset_version = 3;
  static constexpr std::int16_t offset_with_expiry_version = 1;
  static constexpr std::int16_t offset_with_topic_id_version = 4;  // Kafka reads it since KIP-915

  // ---- what all steps use ----
  Group& group_named(const std::string& id);
  Group* find(std::string_view id);
  void forget_if_idle(std::string_view id);
  // False, and nothing is changed, if the log could not hold it.
  bool write(const protocol::GroupKey& key, std::int16_t version, const protocol::GroupValue& value);
  // Runs a change of the membership, in which `write` accepts any size. If a record is too large for the log, the change is
  // undone with all its effects. It copies the membership, and must not be nested.
  Verdict all_or_nothing(Group& group, const std::function<Verdict()>& change);
  // Only adds the record to the effects.
  bool encode(const protocol::GroupKey& key, std::int16_t version, const protocol::GroupValue& value);
  void erase(const protocol::GroupKey& key);
  [[nodiscard]] static ByteBuffer encoded_key(const protocol::GroupKey& key);
  void note_written(const protocol::GroupKey& key);
  void reply(GroupRequestId request, GroupPosition after, GroupAnswer answer);
  void arm(Group& group, Instant at);
  [[nodiscard]] GroupEffects take() { return std::exchange(effects_, {}); }

  // ---- join.cc ----
  [[nodiscard]] protocol::ErrorCode check_join(const protocol::JoinGroupRequest& request) const;
  [[nodiscard]] bool can_store_empty_group(const protocol::JoinGroupRequest& request);
  [[nodiscard]] bool has_room(const ClassicGroup& group, std::string_view member) const;
  void refuse_join(GroupRequestId request, std::string_view member, protocol::ErrorCode error);
  void join_new(const GroupCall& call, const protocol::JoinGroupRequest& request, Group& group);
  void join_again(const GroupCall& call, const protocol::JoinGroupRequest& request, Group& group);
  void add_member(const GroupCall& call, const protocol::JoinGroupRequest& request, Group& group, const std::string& id);
  void update_member(const GroupCall& call, const protocol::JoinGroupRequest& request, ClassicMember& member);
  void replace_static(const GroupCall& call, const protocol::JoinGroupRequest& request, Group& group, const std::string& id);
  void reply_joined(GroupRequestId request, const Group& group, const ClassicMember& member, bool with_members,
                    bool skip_assignment = false);
  [[nodiscard]] std::string new_member_id(std::string_view prefix);

  // ---- rebalance.cc ----
  void rebalance_or_complete(const GroupMoment& at, Group& group, std::string_view reason);
  void prepare_rebalance(const GroupMoment& at, Group& group, std::string_view reason);
  void maybe_complete_join(const GroupMoment& at, Group& group);
  void complete_join(const GroupMoment& at, Group& group);
  void extend_or_complete_join(const GroupMoment& at, Group& group);
  void remove_member(Group& group, const std::string& member);
  void renew_session(const GroupMoment& at, Group& group, ClassicMember& member);

  // ---- sync.cc ----
  void finish_rebalance(const GroupMoment& at, Group& group, const protocol::SyncGroupRequest& request);
  void refuse_syncs(const GroupMoment& at, Group& group, protocol::ErrorCode error);
  void expire_syncs(const GroupMoment& at, Group& group);
  [[nodiscard]] static protocol::GroupMetadataValue record_of(const ClassicGroup& group, std::int64_t since_ms);

  // ---- consumer_heartbeat.cc ----
  [[nodiscard]] Verdict check_heartbeat(const GroupCall& call, const protocol::ConsumerGroupHeartbeatRequest& request) const;
  Verdict open_consumer_group(const GroupMoment& at, const std::string& id);
  Verdict follow_heartbeat(const GroupCall& call, const protocol::ConsumerGroupHeartbeatRequest& request, Group& group);
  Verdict leave_consumer_group(const GroupCall& call, const protocol::ConsumerGroupHeartbeatRequest& request, Group& group);

  // ---- consumer_members.cc ----
  Verdict admit(const protocol::ConsumerGroupHeartbeatRequest& request, Group& group, const std::string& id);
  void replace_instance(Group& group, const std::string& old_id, const std::string& id);
  void remove_consumers(const GroupMoment& at, Group& group, const std::vector<std::string>& ids, std::string_view reason);
  void erase_consumer(Group& group, const std::string& id);
  void erase_consumer_group(Group& group);
  void expire_consumers(const GroupMoment& at, Group& group);
  [[nodiscard]] static bool has_current_targets(const GroupMoment& at, const ConsumerGroup& consumer);
  void resume_consumers(const GroupMoment& at, Group& group);

  // ---- consumer_target.cc ----
  // Takes over what a member says of itself, and whatever follows from it for the group.
  [[nodiscard]] Verdict update_consumer(const GroupMoment& at, Group& group, const std::string& id,
                                        const protocol::ConsumerGroupMemberMetadataValue& metadata);
  // Returns whether an expression that is in use matches other topics than before.
  [[nodiscard]] bool resolve_regexes(const GroupMoment& at, Group& group);
  void begin_epoch(Group& group, std::int64_t metadata_hash, std::string_view reason);
  void assign_targets(const GroupMoment& at, Group& group);
  void move_on(const GroupMoment& at, Group& group, const std::string& id, const std::optional<PartitionSet>& reported);
  void write_current(Group& group, const std::string& id, const Reconciled& next, std::int32_t previous_epoch);
  void note_settled(Group& group);

  // ---- classic_in_consumer.cc: members of the classic protocol in a group of the other ----
  Verdict join_consumer_group(const GroupCall& call, const protocol::JoinGroupRequest& request, Group& group);
  protocol::ErrorCode sync_consumer_group(const GroupCall& call, const protocol::SyncGroupRequest& request, Group& group);
  protocol::ErrorCode heed_classic(const GroupCall& call, const protocol::HeartbeatRequest& request, Group& group);
  void leave_consumer_group(const GroupCall& call, const protocol::LeaveGroupRequest& request, Group& group);

  // ---- convert.cc ----
  Verdict upgrade(const GroupMoment& at, Group& group);
  void downgrade(const GroupMoment& at, Group& group, const std::vector<std::string>& leaving);
  void become_classic(Group& group);

  // ---- offsets.cc ----
  [[nodiscard]] static protocol::ErrorCode check_consumer_commit(std::int16_t version, const ConsumerGroup& group,
                                                                 std::string_view member, std::int32_t epoch);
  [[nodiscard]] protocol::ErrorCode check_commit(const GroupCall& call, const protocol::OffsetCommitRequest& request,
                                                 const Group* group) const;
  [[nodiscard]] static bool is_valid_in_earlier_epoch(const GroupTopics& topics, const Group& group,
                                                      const protocol::OffsetCommitRequest& request);
  // As `write`, in the record version that `value` needs.
  bool write_offset(const protocol::OffsetCommitKey& key, protocol::OffsetCommitValue value, bool is_from_link);
  // A tombstone would delete both the committed and the pending offsets of the partition.
  [[nodiscard]] static bool has_current_offset(const Group& group, const PendingOffsets::key_type& key,
                                               const GroupTopics& topics);
  void forget_offset(std::string_view group, std::string_view topic, std::int32_t partition);

  // ---- transactional_offsets.cc ----
  [[nodiscard]] static protocol::ErrorCode check_transactional_commit(const GroupCall& call, const TransactionalCommit& request,
                                                                      const Group* group);
  [[nodiscard]] protocol::ErrorCode write_pending(const GroupCall& call, const TransactionalCommit& request,
                                                  const std::string& topic, Uuid topic_id,
                                                  const protocol::OffsetCommitRequest::OffsetCommitRequestPartition& partition);
  static void complete_pending(Group& group, ProducerId producer, bool commit);
  // Writes tombstones for the group's pending offsets: all if `topics` is null, and otherwise as `topics_deleted`.
  void forget_pending(Group& group, const std::set<std::string>* topics, const GroupTopics* current = nullptr);

  // ---- expiry.cc ----
  void expire(const GroupMoment& at, Group& group);
  void expire_members(const GroupMoment& at, Group& group);
  void run_alarm(const GroupMoment& at, const std::string& id);
  void expire_offsets(const GroupMoment& at, const GroupIds& ids);
  // Whether it has any left.
  bool expire_offsets(Group& group, std::int64_t now_ms);

  // ---- admin.cc ----
  void delete_group(Group& group);

  // ---- replay.cc ----
  void replay_group(const std::string& id, const protocol::GroupMetadataValue& value);
  void replay_offset(const protocol::OffsetCommitKey& key, const protocol::OffsetCommitValue* value);

  // ---- consumer_repair.cc ----
  // These drop a group's state of one protocol, and note its remaining records in `stale_keys_`.
  void discard_classic_group(Group& group);
  void discard_consumer_group(Group& group);
  void erase_stale_keys();
  void repair_consumer_group(const GroupMoment& at, Group& group);

  // ---- reserved_groups.cc ----
  class ExtensionLog;
  // False if the record is of another group type.
  bool replay_reserved(const protocol::GroupKey& key, bool is_tombstone);
  void resume_reserved(const GroupMoment& at, Group& group);
  void erase_streams_group(Group& group);
  [[nodiscard]] protocol::ErrorCode claim_for_classic(const protocol::JoinGroupRequest& request);

  // ---- consumer_replay.cc ----
  void replay_consumer(const protocol::GroupKey& key, const protocol::GroupValue* value);

  GroupConfig config_;
  Random random_;
  std::map<std::string, Group, std::less<>> groups_;
  std::map<std::string, protocol::GroupKey> stale_keys_;  // by encoded key: discarded records that have no tombstone yet
  std::set<std::pair<Instant, std::string>> alarms_;      // of each group that has one, no later than its deadline
  std::map<ProducerId, std::set<std::string>> open_transactions_;  // the groups that may have pending offsets of a producer
  Instant offsets_check_ = end_of_time;
  GroupPosition position_ = 0;
  GroupEffects effects_;  // of the step that is being taken
};

}  // namespace squall::broker
