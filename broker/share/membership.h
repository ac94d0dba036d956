// The group coordinator's part of share groups: heartbeats, and the operations that also change the share coordinators.
//
// Such an operation first commits its intent to the group's records, then calls the share coordinators, and then commits the
// result. Only one of them runs for a group at a time.
#pragma once

#include <map>
#include <string>

#include "broker/groups/group_service.h"
#include "broker/share/core/share_groups.h"
#include "broker/share/state_client.h"

namespace squall::broker::share {

// All methods may wait.
class Membership {
 public:
  template <class Value>
  using Result = std::expected<Value, Rejection>;
  using PartitionErrors = std::map<GroupPartition, protocol::ErrorCode>;

  Membership(ShareNode& node, GroupService& groups, StateClient& states);

  [[nodiscard]] Result<protocol::ShareGroupHeartbeatResponse> heartbeat(const protocol::ShareGroupHeartbeatRequest& request,
                                                                        std::string_view client_id,
                                                                        std::string_view client_host);
  [[nodiscard]] Result<protocol::ShareGroupDescribeResponse::DescribedGroup> describe(const std::string& group);
  // Empty if there is no such share group.
  [[nodiscard]] Result<PartitionSet> initialized_partitions(const std::string& group);

  // These need an empty group. The first creates it if the id is free.
  [[nodiscard]] Result<PartitionErrors> reset(const std::string& group, const std::map<GroupPartition, std::int64_t>& starts);
  // Has no result for a topic of which the group has no state.
  [[nodiscard]] Result<std::map<Uuid, protocol::ErrorCode>> forget_topics(const std::string& group,
                                                                          const std::set<Uuid>& topics);
  [[nodiscard]] protocol::ErrorCode remove(const std::string& group);

 private:
  class Exclusive;
  enum class Operation : std::uint8_t { check, admin };

  // Runs `action(table, turn)` on the group's coordinator, and waits for the commit.
  template <class Value, class Action>
  [[nodiscard]] Result<Value> step(const std::string& group, bool writes, const Action& action);
  [[nodiscard]] Result<void> change_states(const std::string& group, const std::function<void(StateDirectory&)>& change);
  [[nodiscard]] Result<PartitionErrors> initialize(const std::string& group,
                                                   const std::map<GroupPartition, std::int64_t>& starts,
                                                   std::int32_t stored_epoch, Operation operation);
  // Initialises the subscribed partitions that have no state. False if some may still lack one.
  [[nodiscard]] bool check_states(const std::string& group);
  // `topics` is null for all.
  [[nodiscard]] Result<std::map<Uuid, protocol::ErrorCode>> delete_states(const std::string& group,
                                                                          const std::set<Uuid>* topics);
  // Repeats the operations that fail for a transient reason, for at most the write timeout.
  template <class Request>
  [[nodiscard]] std::vector<StateResult<Request>> call_patiently(const std::string& group,
                                                                 const StateClient::Operations<Request>& operations);

  ShareNode& node_;
  GroupService& groups_;
  StateClient& states_;
  std::map<std::string, Operation> busy_;
  runtime::WaitQueue idle_{node_.world};
};

}  // namespace squall::broker::share
