// A group of the consumer protocol (KIP-848): the coordinator says who is to have what, and each member goes there at its own
// pace.
//
// Three epochs: the group's rises with every change of members, subscriptions or topics; the target assignment's follows when
// it has been computed; a member's, when it has given up all that it is not to have.
//
// Everything but deadlines is persisted, and changed by records alone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/groups/core/assignors.h"
#include "broker/groups/core/partition_set.h"
#include "core/base/time.h"
#include "core/protocol/messages/group_records.h"

namespace squall::broker {

// Values are those of the records.
enum class MemberState : std::int8_t {
  stable = 0,      // has all that it is to have in its epoch
  unrevoked = 1,   // has been told to give up some, and has not
  unreleased = 2,  // waits for what others have not given up
};

inline constexpr std::int32_t leaving_epoch = -1;         // stated by a member that leaves
inline constexpr std::int32_t static_leaving_epoch = -2;  // and by an instance that will be back

struct ConsumerMember {
  std::string id;
  protocol::ConsumerGroupMemberMetadataValue metadata = no_metadata();  // what it said of itself
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = -1;
  MemberState state = MemberState::stable;
  PartitionSet assigned;
  PartitionSet revoking;  // it may still work on them
  // For each partition of both sets, the epoch since which the member has owned it without a break (KIP-1251).
  std::map<GroupPartition, std::int32_t> owned_since;

  // ---- of this coordinator ----
  Instant session_ends = end_of_time;
  Instant revocation_ends = end_of_time;
  std::int64_t connection = 0;  // of its last heartbeat
  // Of a member that speaks the classic protocol.
  Instant join_ends = end_of_time;
  Instant sync_ends = end_of_time;

  [[nodiscard]] static protocol::ConsumerGroupMemberMetadataValue no_metadata();
  [[nodiscard]] bool is_classic() const { return metadata.classic_member_metadata.has_value(); }
  [[nodiscard]] Instant deadline() const;
};

struct ResolvedRegex {
  std::set<std::string> topics;
  std::int64_t version = 0;  // how often it was resolved
};

// Invariant: no two members have, or still give up, the same partition.
struct ConsumerGroup {
  std::int32_t epoch = 0;
  std::int32_t assignment_epoch = 0;
  std::int64_t metadata_hash = 0;  // of the topics that it subscribes to
  std::map<std::string, ConsumerMember, std::less<>> members;
  std::map<std::string, std::string, std::less<>> static_ids;  // of instances, to the member that has it
  Assignments targets;
  std::map<std::string, ResolvedRegex, std::less<>> regexes;
  std::map<GroupPartition, std::string> owners;  // who has, or still gives up, a partition

  // ---- of this coordinator ----
  bool topics_may_have_changed = true;
  std::uint64_t topic_filter_version = 0;  // with which the regular expressions were last resolved
  bool settling = true;                    // nobody has been told that all have what they are to have

  [[nodiscard]] ConsumerMember* find(std::string_view member);
  [[nodiscard]] const ConsumerMember* find(std::string_view member) const;
  [[nodiscard]] const PartitionSet& target_of(std::string_view member) const;
  // By name and by regular expression.
  [[nodiscard]] std::set<std::string> subscriptions(const ConsumerMember& member) const;
  [[nodiscard]] std::set<std::string> subscriptions() const;
  // The one that most members ask for; `uniform` if nobody does.
  [[nodiscard]] std::string preferred_assignor() const;
  [[nodiscard]] bool all_classic_without(std::string_view member) const;
  [[nodiscard]] bool is_settled() const;
  // Kafka's names.
  [[nodiscard]] std::string_view state() const;
  [[nodiscard]] Instant deadline() const;

  // ---- replay ----
  ConsumerMember& member_named(const std::string& id);
  void place(ConsumerMember& member, PartitionSet assigned, PartitionSet revoking);
  void remove(const std::string& member);
  void check_invariants() const;
};

// Where a member goes next, by the target of `epoch`: it stays in its epoch until it has given up what it is not to have, and
// then gets what nobody else has any more. `reported` is what it says it has; nothing if it does not say.
struct Reconciled {
  std::int32_t epoch = 0;
  MemberState state = MemberState::stable;
  PartitionSet assigned;
  PartitionSet revoking;
};
[[nodiscard]] std::optional<Reconciled> reconcile(const ConsumerGroup& group, const ConsumerMember& member,
                                                  const std::optional<PartitionSet>& reported);

}  // namespace squall::broker
