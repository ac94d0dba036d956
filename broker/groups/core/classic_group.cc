#include "broker/groups/core/classic_group.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/protocol/framing.h"
#include "core/protocol/messages/consumer_protocol.h"

namespace squall::broker {

using protocol::ErrorCode;

std::string_view to_string(ClassicState state) {
  switch (state) {
    case ClassicState::empty: return "Empty";
    case ClassicState::preparing_rebalance: return "PreparingRebalance";
    case ClassicState::completing_rebalance: return "CompletingRebalance";
    case ClassicState::stable: return "Stable";
  }
  return "Unknown";
}

const ByteBuffer* ClassicMember::metadata(std::string_view protocol) const {
  const auto at = std::ranges::find(protocols, protocol, &ClassicProtocol::name);
  return at == protocols.end() ? nullptr : &at->metadata;
}

ClassicMember* ClassicGroup::find(std::string_view member) {
  const auto at = members.find(member);
  return at == members.end() ? nullptr : &at->second;
}

const ClassicMember* ClassicGroup::find(std::string_view member) const {
  const auto at = members.find(member);
  return at == members.end() ? nullptr : &at->second;
}

ErrorCode ClassicGroup::check_member(std::string_view member, const std::optional<std::string>& instance) const {
  if (instance) {
    const auto at = static_ids.find(*instance);
    if (at == static_ids.end()) return ErrorCode::unknown_member_id;
    if (at->second != member) return ErrorCode::fenced_instance_id;
  }
  return members.contains(member) ? ErrorCode::none : ErrorCode::unknown_member_id;
}

ClassicMember& ClassicGroup::add(ClassicMember member) {
  if (member.instance_id) static_ids[*member.instance_id] = member.id;
  if (!leader) leader = member.id;
  const std::string id = member.id;
  return members.insert_or_assign(id, std::move(member)).first->second;
}

void ClassicGroup::remove(std::string_view member) {
  if (const auto waiting = pending.find(member); waiting != pending.end()) pending.erase(waiting);
  const auto at = members.find(member);
  if (at == members.end()) return;
  if (at->second.instance_id) static_ids.erase(*at->second.instance_id);
  const bool led = is_leader(member);
  members.erase(at);
  if (!led) return;
  leader.reset();
  if (!members.empty()) leader = members.begin()->first;
}

std::size_t ClassicGroup::joining() const {
  return static_cast<std::size_t>(std::ranges::count_if(members, [](const auto& one) { return one.second.join.has_value(); }));
}

bool ClassicGroup::all_synced() const {
  return std::ranges::none_of(members, [](const auto& one) { return one.second.owes_sync; });
}

Duration ClassicGroup::rebalance_timeout() const {
  Duration longest{};
  for (const auto& [id, member] : members) longest = std::max(longest, member.rebalance_timeout);
  return longest;
}

bool ClassicGroup::supports(std::string_view type, const std::vector<ClassicProtocol>& protocols) const {
  if (state == ClassicState::empty) return !type.empty() && !protocols.empty();
  if (protocol_type != type) return false;
  return std::ranges::any_of(protocols, [&](const ClassicProtocol& known) {
    return std::ranges::all_of(members, [&](const auto& one) { return one.second.metadata(known.name) != nullptr; });
  });
}

std::string ClassicGroup::select_protocol() const {
  SQUALL_ASSERT(!members.empty(), "an empty group has nothing to agree on");
  std::map<std::string_view, std::size_t> votes;
  for (const auto& [id, voter] : members) {
    const auto liked = std::ranges::find_if(voter.protocols, [&](const ClassicProtocol& known) {
      return std::ranges::all_of(members, [&](const auto& one) { return one.second.metadata(known.name) != nullptr; });
    });
    SQUALL_ASSERT(liked != voter.protocols.end(), "nobody joins who has no protocol in common with the others");
    ++votes[liked->name];
  }
  return std::string{std::ranges::max_element(votes, {}, [](const auto& one) { return one.second; })->first};
}

bool ClassicGroup::elect_leader() {
  const ClassicMember* const before = leader ? find(*leader) : nullptr;
  if (before != nullptr && before->join) return true;
  const auto first = std::ranges::find_if(members, [](const auto& one) { return one.second.join.has_value(); });
  if (first == members.end()) return false;
  leader = first->first;
  return true;
}

// The layout of version 0 begins that of all others.
std::optional<std::set<std::string>> ClassicGroup::subscriptions() const {
  if (!is_of_consumers()) return std::nullopt;
  std::set<std::string> topics;
  if (members.empty()) return topics;
  if (!protocol) return std::nullopt;
  for (const auto& [id, member] : members) {
    const ByteBuffer* const metadata = member.metadata(*protocol);
    if (metadata == nullptr) return std::nullopt;
    protocol::Reader reader{*metadata};
    protocol::ConsumerProtocolSubscription subscription;
    if (!protocol::decode_versioned(reader, subscription)) return std::nullopt;
    topics.insert(subscription.topics.begin(), subscription.topics.end());
  }
  return topics;
}

bool ClassicGroup::subscribes(const std::string& topic) const {
  const auto topics = subscriptions();
  return topics ? topics->contains(topic) : is_of_consumers();
}

Instant ClassicGroup::deadline() const {
  Instant earliest = std::min(join_ends, sync_ends);
  for (const auto& [id, until] : pending) earliest = std::min(earliest, until);
  for (const auto& [id, member] : members) earliest = std::min(earliest, member.deadline());
  return earliest;
}

void ClassicGroup::check_invariants() const {
  std::size_t statics = 0;
  for (const auto& [id, member] : members) {
    SQUALL_ASSERT(id == member.id && !pending.contains(id), "a member has joined under its own id");
    SQUALL_ASSERT(!member.join || state == ClassicState::preparing_rebalance, "members join while a rebalance is prepared");
    SQUALL_ASSERT(!member.sync || state == ClassicState::completing_rebalance, "members wait for the leader alone");
    if (!member.instance_id) continue;
    ++statics;
    const auto at = static_ids.find(*member.instance_id);
    SQUALL_ASSERT(at != static_ids.end() && at->second == id, "an instance is one member");
  }
  SQUALL_ASSERT(statics == static_ids.size(), "an instance without a member is forgotten");
  SQUALL_ASSERT((state == ClassicState::empty) <= members.empty(), "an empty group has no members");
  SQUALL_ASSERT(members.empty() || (leader && members.contains(*leader)), "a member leads");
}

}  // namespace squall::broker
