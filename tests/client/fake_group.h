// One consumer group on the scripted cluster: the model of a coordinator behind Kafka's requests, and the offsets it keeps.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/sync_group.h"
#include "core/runtime/world.h"
#include "tests/client/model_coordinator.h"

namespace squall::client {

class FakeGroup {
 public:
  runtime::Endpoint coordinator;
  ModelCoordinator model;
  std::map<std::pair<std::string, std::int32_t>, std::int64_t> committed;
  std::int64_t commits = 0;

  // Each may wait, as JoinGroup and SyncGroup do.
  [[nodiscard]] protocol::FindCoordinatorResponse serve(runtime::World& world, const protocol::FindCoordinatorRequest& request);
  [[nodiscard]] protocol::JoinGroupResponse serve(runtime::World& world, const protocol::JoinGroupRequest& request);
  [[nodiscard]] protocol::SyncGroupResponse serve(runtime::World& world, const protocol::SyncGroupRequest& request);
  [[nodiscard]] protocol::HeartbeatResponse serve(runtime::World& world, const protocol::HeartbeatRequest& request);
  [[nodiscard]] protocol::LeaveGroupResponse serve(runtime::World& world, const protocol::LeaveGroupRequest& request);
  [[nodiscard]] protocol::OffsetCommitResponse serve(runtime::World& world, const protocol::OffsetCommitRequest& request);
  [[nodiscard]] protocol::OffsetFetchResponse serve(runtime::World& world, const protocol::OffsetFetchRequest& request);

 private:
  [[nodiscard]] GroupAnswer ask(runtime::World& world, GroupRequest request, const ByteBuffer& metadata = {},
                                const std::string& assignor = {});

  std::uint64_t tags_ = 0;
  std::map<std::uint64_t, GroupAnswer> answers_;
};

}  // namespace squall::client
