// A group of the classic protocol, whose members share the work out among themselves: its members, and what may be asked of
// them.
//
// Empty and Stable are what the log says of a group. PreparingRebalance and CompletingRebalance lie between two records and are
// gone with the coordinator: its successor finds the group as it was before, and the members join again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/groups/core/types.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

enum class ClassicState : std::uint8_t { empty, preparing_rebalance, completing_rebalance, stable };

// Kafka's names, as ListGroups and DescribeGroups give them.
[[nodiscard]] std::string_view to_string(ClassicState state);

// An assignor that a member knows, and what the member tells it.
using ClassicProtocol = protocol::JoinGroupRequest::JoinGroupRequestProtocol;

struct ClassicMember {
  std::string id;
  std::optional<std::string> instance_id;  // KIP-345: of a static member
  std::string client_id;
  std::string client_host;
  Duration session_timeout{};
  Duration rebalance_timeout{};
  std::vector<ClassicProtocol> protocols;  // what it likes best comes first
  ByteBuffer assignment;

  // ---- of this coordinator ----
  std::optional<GroupRequestId> join;  // the JoinGroup that waits for the others
  std::optional<GroupRequestId> sync;  // the SyncGroup that waits for the leader's
  bool is_new = false;                 // it has not been told of any generation: nobody expects heartbeats
  bool owes_sync = false;              // it was told of this generation and has not asked for its assignment
  Instant session_ends{};

  // end_of_time while it waits for an answer: who is parked cannot send heartbeats.
  [[nodiscard]] Instant deadline() const { return !is_new && (join || sync) ? end_of_time : session_ends; }
  [[nodiscard]] const ByteBuffer* metadata(std::string_view protocol) const;
};

// Invariant: `static_ids` names exactly the members that have an instance id.
// Invariant: somebody leads a group that has members, unless it is about to rebalance.
struct ClassicGroup {
  ClassicState state = ClassicState::empty;
  std::int32_t generation = 0;
  std::optional<std::string> protocol_type;  // nothing: nobody ever joined, it only holds offsets
  std::optional<std::string> protocol;
  std::optional<std::string> leader;
  std::int64_t state_since_ms = -1;
  std::map<std::string, ClassicMember, std::less<>> members;
  std::map<std::string, std::string, std::less<>> static_ids;  // of instances, to the member that has it

  // ---- of this coordinator ----
  std::map<std::string, Instant, std::less<>> pending;  // KIP-394: ids that were given out, until when they may join
  // The members of this generation were given their shares, and its record is written. Before that, the next coordinator would
  // not know of it.
  bool assigned = true;
  // The latest record has members but no leader. A downgrade writes such a record, whose assignments may be incomplete.
  bool recorded_without_leader = false;
  Instant join_ends = end_of_time;
  Instant sync_ends = end_of_time;
  // A new group waits for more members than the first: for this long at most, and no longer than until nobody comes.
  struct InitialWait {
    Duration left{};
    bool came = false;  // somebody, since the last look
  };
  std::optional<InitialWait> initial;

  [[nodiscard]] ClassicMember* find(std::string_view member);
  [[nodiscard]] const ClassicMember* find(std::string_view member) const;
  // Whether the member may speak for itself, or for `instance`: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
  [[nodiscard]] protocol::ErrorCode check_member(std::string_view member, const std::optional<std::string>& instance) const;
  ClassicMember& add(ClassicMember member);
  void remove(std::string_view member);

  [[nodiscard]] std::size_t joining() const;  // members whose JoinGroup waits
  [[nodiscard]] bool all_joined() const { return pending.empty() && joining() == members.size(); }
  [[nodiscard]] bool all_synced() const;
  [[nodiscard]] Duration rebalance_timeout() const;  // of the slowest
  // Whether somebody who knows these could share the work with those who are there.
  [[nodiscard]] bool supports(std::string_view type, const std::vector<ClassicProtocol>& protocols) const;
  // The one that most members like best of those that all know; of equals, the first by name. There are members.
  [[nodiscard]] std::string select_protocol() const;
  // Of those who are there now, if the leader of before is not among those who join. False: nobody joins.
  bool elect_leader();
  [[nodiscard]] bool is_leader(std::string_view member) const { return leader && *leader == member; }
  [[nodiscard]] bool is_of_consumers() const { return protocol_type == "consumer"; }
  // What consumers subscribe to; nothing if that is not known, and then `subscribes` takes it for everything.
  [[nodiscard]] std::optional<std::set<std::string>> subscriptions() const;
  [[nodiscard]] bool subscribes(const std::string& topic) const;
  // The earliest time at which the coordinator has something to do for it.
  [[nodiscard]] Instant deadline() const;
  void check_invariants() const;
};

}  // namespace squall::broker
