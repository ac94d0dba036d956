// A group type whose members live outside GroupCoordinator, in the same partitions of `__consumer_offsets`.
//
// The coordinator replays the type's records too, but only to reserve each group's id and to count its members.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "broker/groups/core/types.h"
#include "core/protocol/messages/group_records.h"

namespace squall::broker {

// Without a value it is a tombstone. Values are stored in version 0.
struct TypedGroupRecord {
  protocol::GroupKey key;
  std::optional<protocol::GroupValue> value{};
};

// The coordinator as one step of an extension sees it.
class GroupLog {
 public:
  virtual ~GroupLog() = default;

  // Whether the id belongs to a group of another type.
  [[nodiscard]] virtual bool is_taken(std::string_view group) const = 0;
  // Appends all records, or none if one is too large for the log.
  [[nodiscard]] virtual bool append(std::span<const TypedGroupRecord> records) = 0;
  // The news is reported once all records so far are committed.
  virtual void report(GroupNews news) = 0;
};

// One instance exists for each load of a partition. No method may wait.
class GroupExtension {
 public:
  virtual ~GroupExtension() = default;

  // For each record that is not an offset, in log order. `value` is null for a tombstone.
  virtual void replay(const protocol::GroupKey& key, const protocol::GroupValue* value) = 0;
  virtual void loaded(const GroupMoment& at, GroupLog& log) = 0;
  // At `next_deadline`.
  virtual void tick(const GroupMoment& at, GroupLog& log) = 0;
  // Requests were rejected for a while, so each member's session starts again.
  virtual void resume(const GroupMoment& at) = 0;
  [[nodiscard]] virtual Instant next_deadline() const = 0;
};

}  // namespace squall::broker
