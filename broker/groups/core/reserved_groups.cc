// Share groups (KIP-932) and streams groups (KIP-1071). Their ids stay taken whether or not an extension serves them: Kafka
// cannot load a log in which one id has records of two group types.
#include <algorithm>
#include <chrono>
#include <ranges>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"

namespace squall::broker {
namespace {

// Kafka's default for both group types.
constexpr Duration reserved_session_timeout = std::chrono::seconds{45};

// In the quick build, std::holds_alternative searches the list of types at run time.
template <class... Keys>
const std::string* group_id_if_one_of(const protocol::GroupKey& key) {
  const std::string* id = nullptr;
  ((id = std::get_if<Keys>(&key) != nullptr ? &std::get<Keys>(key).group_id : id), ...);
  return id;
}

bool is_member_key(const protocol::GroupKey& key) {
  return group_id_if_one_of<protocol::ShareGroupMemberMetadataKey, protocol::StreamsGroupMemberMetadataKey>(key) != nullptr;
}

}  // namespace

class GroupCoordinator::ExtensionLog final : public GroupLog {
 public:
  explicit ExtensionLog(GroupCoordinator& coordinator) : coordinator_{coordinator} {}

  [[nodiscard]] bool is_taken(std::string_view group) const override {
    return coordinator_.groups_.contains(group) && !coordinator_.belongs_to_extension(group);
  }

  [[nodiscard]] bool append(std::span<const TypedGroupRecord> records) override {
    std::vector<GroupRecord>& written = coordinator_.effects_.records;
    const std::size_t before = written.size();
    for (const TypedGroupRecord& record : records) {
      if (!record.value) {
        written.push_back({encoded_key(record.key), std::nullopt});
      } else if (!coordinator_.encode(record.key, 0, *record.value)) {
        written.resize(before);
        return false;
      }
    }
    for (const TypedGroupRecord& record : records) {
      const bool is_reserved = coordinator_.replay_reserved(record.key, !record.value);
      SQUALL_ASSERT(is_reserved, "an extension writes only records of its own group type");
      coordinator_.note_written(record.key);
      const std::string* const group =
          group_id_if_one_of<protocol::ShareGroupMetadataKey, protocol::StreamsGroupMetadataKey>(record.key);
      if (group != nullptr) coordinator_.forget_if_idle(*group);
    }
    return true;
  }

  void report(GroupNews news) override {
    news.after = coordinator_.position_;
    if (Group* const group = coordinator_.find(news.group); group != nullptr && !news.stable) ++group->activity.rebalances;
    coordinator_.effects_.news.push_back(std::move(news));
  }

 private:
  GroupCoordinator& coordinator_;
};

GroupEffects GroupCoordinator::extend(const std::function<void(GroupLog&)>& step) {
  ExtensionLog log{*this};
  step(log);
  return take();
}

bool GroupCoordinator::belongs_to_extension(std::string_view group) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return false;
  const std::optional<ReservedGroup>& reserved = found->second.reserved;
  return reserved && reserved->is_served;
}

bool GroupCoordinator::replay_reserved(const protocol::GroupKey& key, bool is_tombstone) {
  using namespace protocol;
  const std::string* const share =
      group_id_if_one_of<ShareGroupMetadataKey, ShareGroupMemberMetadataKey, ShareGroupTargetAssignmentMetadataKey,
                         ShareGroupTargetAssignmentMemberKey, ShareGroupCurrentMemberAssignmentKey,
                         ShareGroupStatePartitionMetadataKey>(key);
  const std::string* const streams =
      group_id_if_one_of<StreamsGroupMetadataKey, StreamsGroupMemberMetadataKey, StreamsGroupTargetAssignmentMetadataKey,
                         StreamsGroupTargetAssignmentMemberKey, StreamsGroupCurrentMemberAssignmentKey,
                         StreamsGroupTopologyKey>(key);
  const bool is_share = share != nullptr;
  const std::string* const id = is_share ? share : streams;
  if (id == nullptr) return false;
  Group& group = group_named(*id);
  if (!group.reserved || group.reserved->is_share != is_share) {
    if (is_tombstone) return true;
    group.classic = ClassicGroup{};
    group.consumer.reset();
    group.recorded = false;
    group.reserved = ReservedGroup{.is_share = is_share};
    group.reserved->is_served = group.reserved->type() == config_.extension_type;
  }
  auto& keys = group.reserved->keys;
  const std::string bytes{as_text(encoded_key(key))};
  if (!is_tombstone) {
    if (keys.emplace(bytes, key).second && is_member_key(key)) ++group.reserved->members;
    return true;
  }
  if (keys.erase(bytes) > 0 && is_member_key(key)) --group.reserved->members;
  if (keys.empty() || group_id_if_one_of<ShareGroupMetadataKey, StreamsGroupMetadataKey>(key) != nullptr)
    group.reserved.reset();
  return true;
}

void GroupCoordinator::resume_reserved(const GroupMoment& at, Group& group) {
  if (!group.reserved || group.reserved->is_served || group.reserved->members == 0) return;
  group.reserved->sessions_end = at.now + reserved_session_timeout;
  arm(group, at.now + reserved_session_timeout);
}

void GroupCoordinator::erase_streams_group(Group& group) {
  SQUALL_ASSERT(group.reserved && !group.is_share() && !group.has_members(), "only an empty streams group gives up its id");
  auto keys = group.reserved.value_or(ReservedGroup{}).keys;
  const auto add = [&](const protocol::GroupKey& key) { keys.emplace(as_text(encoded_key(key)), key); };
  // Kafka requires these tombstones before those of the member and the group, even if the records do not exist.
  for (const auto& [bytes, key] : keys) {
    if (const auto* const member = std::get_if<protocol::StreamsGroupMemberMetadataKey>(&key)) {
      add(protocol::StreamsGroupCurrentMemberAssignmentKey{group.id, member->member_id});
    }
  }
  add(protocol::StreamsGroupTargetAssignmentMetadataKey{group.id});
  add(protocol::StreamsGroupMetadataKey{group.id});
  // Descending record types erase the assignments, then the members and then the group.
  for (const auto& [bytes, key] : keys | std::views::reverse) erase(key);
  SQUALL_ASSERT(!group.reserved, "the group's tombstone frees its id");
}

// As in Kafka, an empty streams group becomes a classic group and keeps its offsets.
protocol::ErrorCode GroupCoordinator::claim_for_classic(const protocol::JoinGroupRequest& request) {
  using enum protocol::ErrorCode;
  Group* const group = find(request.group_id);
  if (group == nullptr || !group->reserved) return none;
  if (group->is_share() || group->has_members()) return inconsistent_group_protocol;
  if (!request.member_id.empty()) return unknown_member_id;
  if (request.protocol_type.empty() || request.protocols.empty()) return inconsistent_group_protocol;
  erase_streams_group(*group);
  return none;
}

}  // namespace squall::broker
