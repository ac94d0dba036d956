// Members of the classic protocol in a group of the consumer protocol: so a group moves from one to the other while it works.
//
// Nobody leads among them. To join is to say what they want and what they still have, as a heartbeat does for the others; to
// sync is to fetch what they are to have; and a heartbeat tells them when it is worth joining again.
#include <algorithm>

#include "broker/groups/core/consumer_protocol.h"
#include "broker/groups/core/group_coordinator.h"

namespace squall::broker {

using protocol::ErrorCode;
using protocol::JoinGroupRequest;
using ClassicSide = protocol::ConsumerGroupMemberMetadataValue::ClassicMemberMetadata;

namespace {

// Should the last member of the other kind leave, those of the classic protocol have to agree among themselves.
bool agrees_with_others(const ConsumerGroup& group, const JoinGroupRequest& request) {
  return std::ranges::any_of(request.protocols, [&](const ClassicProtocol& known) {
    return std::ranges::all_of(group.members, [&](const auto& one) {
      if (!one.second.is_classic() || one.first == request.member_id) return true;
      const auto& theirs = one.second.metadata.classic_member_metadata->supported_protocols;
      return std::ranges::any_of(theirs, [&](const auto& other) { return other.name == known.name; });
    });
  });
}

ErrorCode check_member_of(const ConsumerGroup& group, std::string_view id, const std::optional<std::string>& instance) {
  if (instance) {
    const auto holder = group.static_ids.find(*instance);
    if (holder == group.static_ids.end()) return ErrorCode::unknown_member_id;
    if (holder->second != id) return ErrorCode::fenced_instance_id;
  }
  return group.find(id) == nullptr ? ErrorCode::unknown_member_id : ErrorCode::none;
}

ErrorCode check_classic(const ConsumerGroup& group, std::string_view id, const std::optional<std::string>& instance) {
  const ErrorCode error = check_member_of(group, id, instance);
  return error == ErrorCode::none && !group.find(id)->is_classic() ? ErrorCode::unknown_member_id : error;
}

// Something that it is to have has become free.
bool has_something_to_fetch(const ConsumerGroup& group, const ConsumerMember& member) {
  return member.state == MemberState::unreleased && reconcile(group, member, PartitionSet{}).has_value();
}

Duration session_of(const ConsumerMember& member) {
  return std::chrono::milliseconds{std::max(member.metadata.classic_member_metadata->session_timeout_ms, 1)};
}
Duration rebalance_of(const ConsumerMember& member) {
  return std::chrono::milliseconds{std::max(member.metadata.rebalance_timeout_ms, 1)};
}

}  // namespace

GroupCoordinator::Verdict GroupCoordinator::join_consumer_group(const GroupCall& call, const JoinGroupRequest& request,
                                                                Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  const auto subscription = request.protocols.empty() ? std::nullopt : read_subscription(request.protocols.front().metadata);
  if (request.protocol_type != "consumer" || !subscription || !agrees_with_others(consumer, request)) {
    return Refusal{ErrorCode::inconsistent_group_protocol};
  }
  const bool is_new = request.member_id.empty();
  const std::string id = is_new ? new_member_id(call.client_id) : request.member_id;
  const auto instance =
      request.group_instance_id ? consumer.static_ids.find(*request.group_instance_id) : consumer.static_ids.end();
  const bool is_back = instance != consumer.static_ids.end();
  if (consumer.find(id) == nullptr && !is_back && consumer.members.size() >= config_.consumer_max_size) {
    return Refusal{ErrorCode::group_max_size_reached};
  }
  constexpr std::int16_t first_that_comes_back = 4;
  if (is_new && !request.group_instance_id && call.version >= first_that_comes_back) {
    refuse_join(call.request, id, ErrorCode::member_id_required);
    return std::nullopt;
  }
  if (is_back && is_new) {
    replace_instance(group, std::string{instance->second}, id);
  } else if (is_back && instance->second != id) {
    return Refusal{ErrorCode::fenced_instance_id};
  }
  auto metadata = consumer.find(id) == nullptr ? ConsumerMember::no_metadata() : consumer.find(id)->metadata;
  metadata.client_id = call.client_id;
  metadata.client_host = call.client_host;
  metadata.instance_id = request.group_instance_id;
  metadata.rack_id = subscription->content.rack_id;
  metadata.subscribed_topic_names = subscription->content.topics;
  metadata.subscribed_topic_regex.reset();
  metadata.server_assignor.reset();
  metadata.rebalance_timeout_ms = request.rebalance_timeout_ms < 0 ? request.session_timeout_ms : request.rebalance_timeout_ms;
  ClassicSide& classic = metadata.classic_member_metadata.emplace();
  classic.session_timeout_ms = request.session_timeout_ms;
  for (const ClassicProtocol& known : request.protocols) classic.supported_protocols.push_back({known.name, known.metadata});
  if (Verdict refused = update_consumer(call.at, group, id, metadata)) return refused;
  move_on(call.at, group, id, partitions_by_name(*call.at.topics, subscription->content.owned_partitions));

  ConsumerMember& member = *consumer.find(id);
  member.join_ends = end_of_time;
  member.session_ends = call.at.now + session_of(member);
  member.sync_ends = call.at.now + rebalance_of(member);
  arm(group, member.deadline());
  protocol::JoinGroupResponse response;
  response.generation_id = member.epoch;
  response.protocol_type = "consumer";
  response.protocol_name = request.protocols.front().name;
  response.member_id = id;
  reply(call.request, group.written, std::move(response));
  return std::nullopt;
}

ErrorCode GroupCoordinator::sync_consumer_group(const GroupCall& call, const protocol::SyncGroupRequest& request,
                                                Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  const ErrorCode wrong = check_classic(consumer, request.member_id, request.group_instance_id);
  if (wrong != ErrorCode::none) return wrong;
  ConsumerMember& member = *consumer.find(request.member_id);
  if (request.generation_id != member.epoch) return ErrorCode::illegal_generation;
  const ClassicSide& classic = *member.metadata.classic_member_metadata;
  const std::string& protocol = classic.supported_protocols.front().name;
  const bool contradicts =
      request.protocol_type.value_or("consumer") != "consumer" || request.protocol_name.value_or(protocol) != protocol;
  if (contradicts) return ErrorCode::inconsistent_group_protocol;
  if (consumer.epoch > member.epoch && member.state != MemberState::unrevoked) {
    member.join_ends = std::min(member.join_ends, call.at.now + rebalance_of(member));
    arm(group, member.join_ends);
    return ErrorCode::rebalance_in_progress;
  }
  member.sync_ends = end_of_time;
  member.session_ends = call.at.now + session_of(member);
  arm(group, member.session_ends);
  const auto subscription = read_subscription(classic.supported_protocols.front().metadata);
  protocol::SyncGroupResponse response;
  response.protocol_type = "consumer";
  response.protocol_name = protocol;
  response.assignment = write_assignment(*call.at.topics, member.assigned, subscription ? subscription->version : 0);
  reply(call.request, group.written, std::move(response));
  return ErrorCode::none;
}

ErrorCode GroupCoordinator::heed_classic(const GroupCall& call, const protocol::HeartbeatRequest& request, Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  const ErrorCode wrong = check_classic(consumer, request.member_id, request.group_instance_id);
  if (wrong != ErrorCode::none) return wrong;
  ConsumerMember& member = *consumer.find(request.member_id);
  if (request.generation_id != member.epoch) return ErrorCode::illegal_generation;
  member.session_ends = call.at.now + session_of(member);
  arm(group, member.session_ends);
  const bool joins_again =
      member.epoch < consumer.epoch || member.state == MemberState::unrevoked || has_something_to_fetch(consumer, member);
  if (!joins_again) {
    // Classic members have no leader here that would rejoin for new partitions. The next heartbeat reports a new epoch.
    const auto is_classic = [](const auto& one) { return one.second.is_classic(); };
    if (consumer.topics_may_have_changed && std::ranges::all_of(consumer.members, is_classic)) {
      const auto update = [&] { return update_consumer(call.at, group, request.member_id, member.metadata); };
      if (const Verdict too_large = all_or_nothing(group, update)) return too_large->error;
    }
    return ErrorCode::none;
  }
  member.join_ends = std::min(member.join_ends, call.at.now + rebalance_of(member));
  arm(group, member.join_ends);
  return ErrorCode::rebalance_in_progress;
}

void GroupCoordinator::leave_consumer_group(const GroupCall& call, const protocol::LeaveGroupRequest& request, Group& group) {
  const ConsumerGroup& consumer = *group.consumer;
  protocol::LeaveGroupResponse response;
  std::vector<std::string> leaving;
  for (const auto& one : request.members) {
    std::string id = one.member_id;
    if (id.empty() && one.group_instance_id && consumer.static_ids.contains(*one.group_instance_id)) {
      id = consumer.static_ids.at(*one.group_instance_id);
    }
    // Administrators remove members of either protocol with this request.
    const ErrorCode error = check_member_of(consumer, id, one.group_instance_id);
    const bool again = std::ranges::find(leaving, id) != leaving.end();
    if (error == ErrorCode::none && !again) leaving.push_back(id);
    response.members.push_back({one.member_id, one.group_instance_id, to_wire(error)});
  }
  if (!leaving.empty()) remove_consumers(call.at, group, leaving, "member-left");
  reply(call.request, position_, std::move(response));
}

}  // namespace squall::broker
