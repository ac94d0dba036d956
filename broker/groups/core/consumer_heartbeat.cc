// ConsumerGroupHeartbeat (KIP-848): one request by which a member joins, tells what it has, hears what it is to have, and
// leaves.
#include <utility>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"

namespace squall::broker {

using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ConsumerGroupHeartbeatResponse;
using protocol::ErrorCode;

namespace {

// A rejected request must not convert the group. A static member that replaces its instance needs no room.
bool is_full_after_upgrade(const GroupConfig& config, const GroupCoordinator::Group* group,
                           const ConsumerGroupHeartbeatRequest& request) {
  if (group == nullptr || !config.upgrades || !group->classic.is_of_consumers()) return false;
  const bool replaces = request.instance_id && group->classic.static_ids.contains(*request.instance_id);
  return !replaces && group->classic.members.size() == config.consumer_max_size;
}

// False for most heartbeats, which then need no copy of the group. They write at most the member's metadata, which is checked
// before any change, and a small current assignment.
bool may_exceed_record_limit(const GroupConfig& config, const GroupMoment& at, const GroupCoordinator::Group* group,
                             const ConsumerGroupHeartbeatRequest& request) {
  if (request.member_epoch == 0) return true;
  const ConsumerMember* const member = group != nullptr && group->consumer ? group->consumer->find(request.member_id) : nullptr;
  if (member == nullptr || request.member_epoch == leaving_epoch) return false;
  const ConsumerGroup& consumer = *group->consumer;
  const auto changes = [](const auto& sent, const auto& stored) { return sent && sent != stored; };
  if (changes(request.subscribed_topic_names, member->metadata.subscribed_topic_names) ||
      changes(request.subscribed_topic_regex, member->metadata.subscribed_topic_regex.value_or("")) ||
      changes(request.server_assignor, member->metadata.server_assignor))
    return true;
  if (consumer.topics_may_have_changed || consumer.epoch > consumer.assignment_epoch) return true;
  if (at.topic_filter != nullptr && !consumer.regexes.empty() && at.topic_filter->version() != consumer.topic_filter_version)
    return true;
  constexpr std::size_t fixed_bytes_max = 256;
  constexpr std::size_t partition_bytes_max = 32;  // with its own topic id
  const std::size_t partitions = member->assigned.size() + consumer.target_of(member->id).size();
  return fixed_bytes_max + group->id.size() + member->id.size() + (partitions * partition_bytes_max) > config.record_bytes_max;
}

}  // namespace

GroupEffects GroupCoordinator::step(const GroupCall& call, const ConsumerGroupHeartbeatRequest& request) {
  Verdict refused = check_heartbeat(call, request);
  if (!refused && request.member_epoch == 0 && is_full_after_upgrade(config_, find(request.group_id), request)) {
    refused = Refusal{ErrorCode::group_max_size_reached, "The group has reached group.consumer.max.size."};
  }
  const auto handle = [&]() -> Verdict {
    if (request.member_epoch == 0) {
      if (Verdict wrong_type = open_consumer_group(call.at, request.group_id)) return wrong_type;
    }
    Group* const group = find(request.group_id);
    if (group == nullptr || !group->consumer)
      return Refusal{ErrorCode::group_id_not_found, "Group " + request.group_id + " not found."};
    return request.member_epoch < 0 ? leave_consumer_group(call, request, *group) : follow_heartbeat(call, request, *group);
  };
  if (!refused) {
    const bool needs_undo = may_exceed_record_limit(config_, call.at, find(request.group_id), request);
    refused = needs_undo ? all_or_nothing(group_named(request.group_id), handle) : handle();
  }
  if (refused) {
    ConsumerGroupHeartbeatResponse response;
    response.error_code = to_wire(refused->error);
    if (!refused->message.empty()) response.error_message = refused->message;
    reply(call.request, 0, std::move(response));
  }
  forget_if_idle(request.group_id);
  return take();
}

GroupCoordinator::Verdict GroupCoordinator::check_heartbeat(const GroupCall& call,
                                                            const ConsumerGroupHeartbeatRequest& request) const {
  const auto invalid = [](std::string_view why) { return Refusal{ErrorCode::invalid_request, std::string{why}}; };
  const std::int32_t epoch = request.member_epoch;
  constexpr std::int16_t first_that_names_itself = 1;  // KIP-1082
  if (request.group_id.empty()) return invalid("GroupId can't be empty.");
  if (request.instance_id && request.instance_id->empty()) return invalid("InstanceId can't be empty.");
  if (request.rack_id && request.rack_id->empty()) return invalid("RackId can't be empty.");
  if (epoch < static_leaving_epoch) return invalid("MemberEpoch is invalid.");
  if (request.member_id.empty() && (epoch != 0 || call.version >= first_that_names_itself)) {
    return invalid("MemberId can't be empty.");
  }
  if (epoch == static_leaving_epoch && !request.instance_id) return invalid("InstanceId can't be null.");
  if (epoch == 0) {
    const bool subscribes = request.subscribed_topic_names || request.subscribed_topic_regex;
    if (request.rebalance_timeout_ms < 0) return invalid("RebalanceTimeoutMs must be provided in first request.");
    if (!request.topic_partitions || !request.topic_partitions->empty()) {
      return invalid("TopicPartitions must be empty when (re-)joining.");
    }
    if (!subscribes) return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be set in the first request.");
  }
  if (request.server_assignor && !is_assignor(*request.server_assignor)) {
    return Refusal{ErrorCode::unsupported_assignor,
                   "ServerAssignor " + *request.server_assignor + " is not supported. Supported assignors: uniform, range."};
  }
  if (request.subscribed_topic_regex && !request.subscribed_topic_regex->empty()) {
    const auto matching = call.at.topics->matching(*request.subscribed_topic_regex);
    if (!matching) return Refusal{ErrorCode::invalid_regular_expression, matching.error()};
  }
  return std::nullopt;
}

// A group without members takes the protocol of whoever comes; its epochs go on from its generations.
GroupCoordinator::Verdict GroupCoordinator::open_consumer_group(const GroupMoment& at, const std::string& id) {
  Group& group = group_named(id);
  if (group.consumer) return std::nullopt;
  if (group.reserved) return Refusal{ErrorCode::group_id_not_found, "Group " + id + " is not a consumer group."};
  if (group.classic.state != ClassicState::empty) return upgrade(at, group);
  SQUALL_ASSERT(group.classic.members.empty(), "a group with members changes protocol only by an upgrade");
  const std::int32_t generation = group.classic.generation;
  if (group.recorded) erase(protocol::GroupMetadataKey{id});
  group.classic = ClassicGroup{};
  group.consumer.emplace().epoch = generation;
  group.consumer->assignment_epoch = generation;
  return std::nullopt;
}

GroupCoordinator::Verdict GroupCoordinator::follow_heartbeat(const GroupCall& call,
                                                             const ConsumerGroupHeartbeatRequest& request, Group& group) {
  const std::string id = request.member_id.empty() ? Uuid::random(random_).to_string() : request.member_id;
  if (Verdict refused = admit(request, group, id)) return refused;
  ConsumerGroup& consumer = *group.consumer;
  const ConsumerMember* const known = consumer.find(id);
  SQUALL_ASSERT(request.member_epoch == 0 || (known != nullptr && request.member_epoch <= known->epoch),
                "an admitted member is joining, or states an epoch that it has reached");
  const PartitionSet had = known == nullptr ? PartitionSet{} : known->assigned;
  auto metadata = known == nullptr ? ConsumerMember::no_metadata() : known->metadata;
  metadata.client_id = call.client_id;
  metadata.client_host = call.client_host;
  metadata.classic_member_metadata.reset();
  if (request.instance_id) metadata.instance_id = request.instance_id;
  if (request.rack_id) metadata.rack_id = request.rack_id;
  if (request.rebalance_timeout_ms >= 0) metadata.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.subscribed_topic_names) metadata.subscribed_topic_names = *request.subscribed_topic_names;
  if (request.subscribed_topic_regex) metadata.subscribed_topic_regex = request.subscribed_topic_regex;
  if (metadata.subscribed_topic_regex == "") metadata.subscribed_topic_regex.reset();
  if (request.server_assignor) metadata.server_assignor = request.server_assignor;
  if (Verdict refused = update_consumer(call.at, group, id, metadata)) return refused;
  std::optional<PartitionSet> reported;
  if (request.topic_partitions) reported = partition_set(*request.topic_partitions);
  move_on(call.at, group, id, reported);

  ConsumerMember& member = *consumer.find(id);
  member.session_ends =
      call.at.now + call.at.setting(group.id, "consumer.session.timeout.ms", config_.consumer_session_timeout);
  arm(group, member.session_ends);
  const Duration interval = call.at.setting(group.id, "consumer.heartbeat.interval.ms", config_.consumer_heartbeat_interval);
  ConsumerGroupHeartbeatResponse response;
  response.member_id = id;
  response.member_epoch = member.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(to_ms(interval));
  // Who states everything has lost an answer, or fears so.
  const bool subscribes = request.subscribed_topic_names || request.subscribed_topic_regex;
  const bool states_all = request.rebalance_timeout_ms >= 0 && subscribes && request.topic_partitions;
  // A heartbeat that was given up may come after later ones, by the old connection. Nobody reads its answer, or asks again.
  const bool by_another_way = std::exchange(member.connection, call.connection) != call.connection;
  if (request.member_epoch == 0 || states_all || by_another_way || member.assigned != had) {
    list_partitions(member.assigned, response.assignment.emplace().topic_partitions);
  }
  reply(call.request, group.written, std::move(response));
  return std::nullopt;
}

GroupCoordinator::Verdict GroupCoordinator::leave_consumer_group(const GroupCall& call,
                                                                 const ConsumerGroupHeartbeatRequest& request, Group& group) {
  ConsumerGroup& consumer = *group.consumer;
  const auto instance = request.instance_id ? consumer.static_ids.find(*request.instance_id) : consumer.static_ids.end();
  if (request.instance_id && instance != consumer.static_ids.end() && instance->second != request.member_id) {
    return Refusal{ErrorCode::fenced_instance_id, "The instance is another member by now."};
  }
  const ConsumerMember* const member = consumer.find(request.member_id);
  if (member == nullptr || (request.instance_id && instance == consumer.static_ids.end())) {
    return Refusal{ErrorCode::unknown_member_id, "Member " + request.member_id + " is not a member of the group."};
  }
  if (request.member_epoch == static_leaving_epoch) {
    // It will be back: nobody else gets what it has, until its session ends.
    write_current(group, member->id, {static_leaving_epoch, MemberState::stable, member->assigned, {}}, member->epoch);
  } else {
    remove_consumers(call.at, group, {request.member_id}, "member-left");
  }
  // A static member that leaves has revoked everything, so only its session can still expire.
  if (ConsumerMember* const away = group.consumer ? group.consumer->find(request.member_id) : nullptr) {
    away->revocation_ends = end_of_time;
  }
  ConsumerGroupHeartbeatResponse response;
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  reply(call.request, position_, std::move(response));
  return std::nullopt;
}

}  // namespace squall::broker
