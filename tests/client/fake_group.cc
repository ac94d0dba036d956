#include "tests/client/fake_group.h"

#include "core/client/consumer_protocol.h"
#include "core/runtime/deadline.h"

namespace squall::client {

using Kind = GroupRequest::Kind;

namespace {

std::int16_t code_of(const GroupAnswer& answer) { return static_cast<std::int16_t>(answer.error); }

}  // namespace

GroupAnswer FakeGroup::ask(runtime::World& world, GroupRequest request, const ByteBuffer& metadata,
                           const std::string& assignor) {
  request.tag = ++tags_;
  model.ask(world.now(), 0, request, metadata, assignor);
  for (;;) {
    model.pass(world.now());
    for (auto& [to, answer] : model.take_answers()) answers_.emplace(answer.tag, std::move(answer));
    if (auto found = answers_.extract(request.tag)) return std::move(found.mapped());
    runtime::sleep_for(world, std::chrono::milliseconds{5});
  }
}

protocol::FindCoordinatorResponse FakeGroup::serve(runtime::World&, const protocol::FindCoordinatorRequest& request) {
  protocol::FindCoordinatorResponse response;
  auto& found = response.coordinators.emplace_back();
  found.key = request.coordinator_keys.at(0);
  found.node_id = 1;
  found.host = coordinator.host;
  found.port = coordinator.port;
  return response;
}

protocol::JoinGroupResponse FakeGroup::serve(runtime::World& world, const protocol::JoinGroupRequest& request) {
  const auto& liked = request.protocols.at(0);
  GroupAnswer answer =
      ask(world, {.kind = Kind::join, .as = {.generation = -1, .member_id = request.member_id}}, liked.metadata, liked.name);
  protocol::JoinGroupResponse response;
  response.error_code = code_of(answer);
  response.generation_id = answer.as.generation;
  response.member_id = answer.as.member_id;
  response.protocol_name = answer.protocol;
  response.leader = answer.leads ? answer.as.member_id : "somebody";
  for (JoinedMember& one : answer.members) {
    response.members.push_back({.member_id = one.member_id, .group_instance_id = {}, .metadata = std::move(one.metadata)});
  }
  return response;
}

protocol::SyncGroupResponse FakeGroup::serve(runtime::World& world, const protocol::SyncGroupRequest& request) {
  GroupRequest asked{.kind = Kind::sync, .as = {.generation = request.generation_id, .member_id = request.member_id}};
  if (!request.assignments.empty()) {
    Assignments assignments;
    for (const auto& one : request.assignments) assignments[one.member_id] = read_assignment(one.assignment).value();
    asked.members.resize(assignments.size());
    model.assign(asked.as, std::move(assignments));
  }
  const GroupAnswer answer = ask(world, std::move(asked));
  protocol::SyncGroupResponse response;
  response.error_code = code_of(answer);
  response.assignment = write_assignment(answer.partitions.value_or(std::vector<TopicPartition>{}));
  return response;
}

protocol::HeartbeatResponse FakeGroup::serve(runtime::World& world, const protocol::HeartbeatRequest& request) {
  protocol::HeartbeatResponse response;
  response.error_code = code_of(
      ask(world, {.kind = Kind::heartbeat, .as = {.generation = request.generation_id, .member_id = request.member_id}}));
  return response;
}

protocol::LeaveGroupResponse FakeGroup::serve(runtime::World& world, const protocol::LeaveGroupRequest& request) {
  protocol::LeaveGroupResponse response;
  for (const auto& one : request.members) {
    response.error_code = code_of(ask(world, {.kind = Kind::leave, .as = {.generation = -1, .member_id = one.member_id}}));
  }
  return response;
}

// A commit of an old generation is refused, as a heartbeat of it would be.
protocol::OffsetCommitResponse FakeGroup::serve(runtime::World& world, const protocol::OffsetCommitRequest& request) {
  const GroupAnswer answer = ask(
      world,
      {.kind = Kind::heartbeat, .as = {.generation = request.generation_id_or_member_epoch, .member_id = request.member_id}});
  const bool taken = answer.error == protocol::ErrorCode::none || answer.error == protocol::ErrorCode::rebalance_in_progress;
  protocol::OffsetCommitResponse response;
  for (const auto& asked : request.topics) {
    auto& topic = response.topics.emplace_back();
    topic.name = asked.name;
    for (const auto& partition : asked.partitions) {
      topic.partitions.push_back(
          {.partition_index = partition.partition_index, .error_code = taken ? std::int16_t{0} : code_of(answer)});
      if (taken) committed[{asked.name, partition.partition_index}] = partition.committed_offset;
    }
  }
  commits += taken ? 1 : 0;
  return response;
}

protocol::OffsetFetchResponse FakeGroup::serve(runtime::World&, const protocol::OffsetFetchRequest& request) {
  protocol::OffsetFetchResponse response;
  for (const auto& asked : request.groups) {
    auto& group = response.groups.emplace_back();
    group.group_id = asked.group_id;
    for (const auto& wanted : *asked.topics) {
      auto& topic = group.topics.emplace_back();
      topic.name = wanted.name;
      for (const std::int32_t index : wanted.partition_indexes) {
        const auto known = committed.find({wanted.name, index});
        auto& partition = topic.partitions.emplace_back();
        partition.partition_index = index;
        partition.committed_offset = known == committed.end() ? -1 : known->second;
      }
    }
  }
  return response;
}

}  // namespace squall::client
