// The only member of a group, in the classic protocol (KIP-345, KIP-394, KIP-814) and in the consumer protocol (KIP-848).
#include "broker/config/config.h"
#include "core/client/consumer_protocol.h"
#include "core/protocol/messages/consumer_group_describe.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/describe_groups.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/sync_group.h"
#include "sim/features/api/conformance/group_round.h"

namespace squall::scenarios::conformance {
namespace {

using protocol::ConsumerGroupHeartbeatRequest;
using protocol::JoinGroupRequest;

constexpr std::int16_t first_join_with_instances = 5;
constexpr std::int16_t first_commit_with_member_epochs = 9;

// The lowest version of SyncGroup, Heartbeat or LeaveGroup that can carry the identity.
std::int16_t lowest_version_for(const GroupIdentity& as) { return as.instance_id ? 3 : 0; }

std::int32_t setting_ms(const ApiClient& api, std::string_view key) {
  return static_cast<std::int32_t>(api.broker().config->integer(key));
}

void limit_to_session(GroupRound& round, std::int32_t session_ms) {
  round.exact_until = std::min(round.exact_until, round.api.cluster.now() + std::chrono::milliseconds{session_ms} / 2);
}

JoinGroupRequest new_join(GroupRound& round) {
  JoinGroupRequest request;
  request.group_id = round.group;
  const std::int32_t least = setting_ms(round.api, "group.min.session.timeout.ms");
  const std::int32_t most = setting_ms(round.api, "group.max.session.timeout.ms");
  request.session_timeout_ms = std::min(most, std::max(least, 4 * round.api.timeout_ms()));
  request.rebalance_timeout_ms = request.session_timeout_ms;
  request.protocol_type = "consumer";
  client::MemberSubscription subscription;
  subscription.topics = {round.topic.name};
  request.protocols.push_back({"range", client::write_subscription(client::Assignor::range, subscription)});
  return request;
}

class ClassicMemberTest {
 public:
  explicit ClassicMemberTest(GroupRound& round)
      : round_{round},
        api_{round.api},
        join_{new_join(round)},
        assignment_{client::write_assignment(std::vector<client::TopicPartition>{{round.topic.name, PartitionIndex{0}}})} {
    if (api_.random.chance(1, 2)) join_.group_instance_id = "instance";
  }

  void run() {
    if (!join()) return;
    if (api_.random.chance(1, 3)) test_commit(round_, self_, Code::rebalance_in_progress);
    if (api_.random.chance(1, 3)) test_list_groups(round_, "CompletingRebalance", "classic");
    sync(self_, Code::none);
    for (std::int32_t left = api_.between(3, 12); left > 0 && api_.is_active(); --left) test_request();
    leave();
  }

 private:
  bool join() {
    const std::int16_t version =
        api_.version<JoinGroupRequest>(join_.group_instance_id ? first_join_with_instances : std::int16_t{0});
    constexpr std::int16_t first_with_member_id_required = 4;
    limit_to_session(round_, join_.session_timeout_ms);
    auto response = api_.call(join_, version);
    if (response && !join_.group_instance_id && version >= first_with_member_id_required) {
      if (!round_.expect_code(response->error_code, Code::member_id_required, "a new member")) return false;
      join_.member_id = response->member_id;
      response = api_.call(join_, version);
    }
    if (!response || !round_.expect_code(response->error_code, Code::none, "the first member")) return false;
    self_ = {response->member_id, response->generation_id, join_.group_instance_id};
    constexpr std::int16_t first_with_protocol_type = 7;
    const auto* const member = api_.only(response->members);
    return member != nullptr && api_.expect(response->leader == self_.member_id && member->member_id == self_.member_id &&
                                                member->metadata == join_.protocols.front().metadata &&
                                                member->group_instance_id == self_.instance_id &&
                                                response->protocol_name == "range" && !response->skip_assignment &&
                                                (version < first_with_protocol_type || response->protocol_type == "consumer"),
                                            "did not make the only member the leader, with its own subscription and protocol");
  }

  // A static member that restarts keeps its generation and assignment, and fences its earlier member id.
  void restart() {
    const std::int16_t version = api_.version<JoinGroupRequest>(first_join_with_instances);
    const auto response = api_.call(join_, version);
    if (!response || !round_.expect_code(response->error_code, Code::none, "a restarted instance")) return;
    if (!round_.is_exact()) return api_.end_round();
    const GroupIdentity earlier = self_;
    self_.member_id = response->member_id;
    constexpr std::int16_t first_with_skip = 9;
    const bool skips = version >= first_with_skip;
    api_.expect(response->generation_id == self_.generation && self_.member_id != earlier.member_id &&
                    response->skip_assignment == skips && (response->leader == self_.member_id) == skips,
                "made a restarted static leader rebalance or assign");
    heartbeat(earlier, Code::fenced_instance_id);
    sync(self_, Code::none);
  }

  void sync(const GroupIdentity& as, Code error) {
    protocol::SyncGroupRequest request;
    request.group_id = round_.group;
    request.generation_id = as.generation;
    request.member_id = as.member_id;
    request.group_instance_id = as.instance_id;
    request.assignments.push_back({as.member_id, assignment_});
    constexpr std::int16_t first_with_protocol = 5;  // KIP-559
    const bool is_inconsistent = error == Code::inconsistent_group_protocol;
    if (is_inconsistent || api_.random.chance(1, 2)) request.protocol_name = is_inconsistent ? "other" : "range";
    const std::int16_t version =
        api_.version<protocol::SyncGroupRequest>(is_inconsistent ? first_with_protocol : lowest_version_for(as));
    const auto response = api_.call(request, version);
    if (!response || !round_.expect_code(response->error_code, error, "a member") || error != Code::none) return;
    api_.expect(
        response->assignment == assignment_ &&
            (version < first_with_protocol || (response->protocol_name == "range" && response->protocol_type == "consumer")),
        "returned another assignment or protocol than the leader sent");
  }

  void heartbeat(const GroupIdentity& as, Code error) {
    const protocol::HeartbeatRequest request{.group_id = round_.group,
                                             .generation_id = as.generation,
                                             .member_id = as.member_id,
                                             .group_instance_id = as.instance_id};
    const auto response = api_.call(request, api_.version<protocol::HeartbeatRequest>(lowest_version_for(as)));
    // A coordinator that is loading accepts any heartbeat.
    if (response && response->error_code != 0) round_.expect_code(response->error_code, error, "a member");
  }

  void describe() {
    protocol::DescribeGroupsRequest request;
    request.groups = {round_.group};
    const std::int16_t version = api_.version<protocol::DescribeGroupsRequest>();
    const auto response = api_.call(request, version);
    const auto* const group = response ? api_.only(response->groups) : nullptr;
    if (group == nullptr || !round_.expect_code(group->error_code, Code::none, "a group") || !round_.is_exact()) return;
    const auto* const member = api_.only(group->members);
    constexpr std::int16_t first_with_instances = 4;
    api_.expect(member != nullptr && group->group_id == round_.group && group->group_state == "Stable" &&
                    group->protocol_type == "consumer" && group->protocol_data == "range" &&
                    member->member_id == self_.member_id && !member->client_id.empty() && !member->client_host.empty() &&
                    member->member_assignment == assignment_ && member->member_metadata == join_.protocols.front().metadata &&
                    (version < first_with_instances || member->group_instance_id == self_.instance_id),
                "did not describe a stable group and its member");
  }

  void test_request() {
    GroupIdentity as = self_;
    Code error = Code::none;
    if (api_.random.chance(1, 4)) {
      as.generation += api_.one_of({-1, 1});
      error = Code::illegal_generation;
    } else if (api_.random.chance(1, 4)) {
      as.member_id = "nobody";
      error = as.instance_id ? Code::fenced_instance_id : Code::unknown_member_id;
    }
    switch (api_.random.below(12)) {
      case 0: return heartbeat(as, error);
      case 1: return sync(as, error);
      case 2: return sync(self_, Code::inconsistent_group_protocol);
      case 3: return describe();
      case 4: return test_list_groups(round_, "Stable", "classic");
      case 5: return test_delete_group(round_, Code::non_empty_group);
      case 6: return test_offset_delete(round_, Code::group_subscribed_to_topic);
      case 7: return test_commit(round_, {}, Code::unknown_member_id);
      case 8: return self_.instance_id ? restart() : test_offset_fetch(round_);
      default: return test_commit(round_, as, error);
    }
  }

  // An administrator may remove a static member by its instance id alone.
  void leave() {
    for (const bool is_member : {false, true}) {
      protocol::LeaveGroupRequest request;
      request.group_id = round_.group;
      const std::int16_t version = api_.version<protocol::LeaveGroupRequest>(lowest_version_for(self_));
      constexpr std::int16_t first_with_members = 3;
      std::string id = is_member ? self_.member_id : "nobody";
      if (is_member && self_.instance_id && api_.random.chance(1, 2)) id.clear();
      if (version < first_with_members) {
        request.member_id = id;
      } else {
        request.members.push_back({id, self_.instance_id, std::nullopt});
      }
      const auto response = api_.call(request, version);
      if (!response) return;
      const std::int16_t code = response->members.empty() ? response->error_code : response->members.front().error_code;
      const Code unknown = self_.instance_id ? Code::fenced_instance_id : Code::unknown_member_id;
      round_.expect_code(code, is_member ? Code::none : unknown, is_member ? "a member" : "an unknown member");
    }
  }

  GroupRound& round_;
  ApiClient& api_;
  JoinGroupRequest join_;
  ByteBuffer assignment_;
  GroupIdentity self_;
};

ConsumerGroupHeartbeatRequest new_first_heartbeat(GroupRound& round) {
  ConsumerGroupHeartbeatRequest request;
  request.group_id = round.group;
  request.member_id = "member";
  request.rebalance_timeout_ms = round.api.one_of({0, 1'000});
  request.subscribed_topic_names = std::vector{round.topic.name};
  request.topic_partitions.emplace();
  return request;
}

void describe_consumer_group(GroupRound& round, const ConsumerGroupHeartbeatRequest& joined, const GroupIdentity& self) {
  ApiClient& api = round.api;
  protocol::ConsumerGroupDescribeRequest request;
  request.group_ids = {round.group};
  const auto response = api.call(request, api.version<protocol::ConsumerGroupDescribeRequest>());
  const auto* const group = response ? api.only(response->groups) : nullptr;
  if (group == nullptr || !round.expect_code(group->error_code, Code::none, "a group") || !round.is_exact()) return;
  const auto* const member = api.only(group->members);
  const auto* const assigned = member != nullptr ? api.only(member->assignment.topic_partitions) : nullptr;
  if (assigned == nullptr) return;
  api.expect(group->assignor_name == joined.server_assignor.value_or("uniform") && member->member_id == self.member_id &&
                 member->member_epoch == self.generation && member->rack_id == joined.rack_id &&
                 member->instance_id == joined.instance_id && !member->client_id.empty() &&
                 assigned->topic_name == round.topic.name && std::ssize(assigned->partitions) >= round.topic.partitions,
             "did not describe the member as it joined, with all partitions");
}

}  // namespace

void test_invalid_join(GroupRound& round) {
  ApiClient& api = round.api;
  JoinGroupRequest request = new_join(round);
  Code error = Code::invalid_session_timeout;
  switch (api.random.below(5)) {
    case 0: request.session_timeout_ms = setting_ms(api, "group.min.session.timeout.ms") - 1; break;
    case 1:
      request.session_timeout_ms = setting_ms(api, "group.max.session.timeout.ms");
      if (request.session_timeout_ms == INT32_MAX) return;
      ++request.session_timeout_ms;
      break;
    case 2:
      request.protocols.clear();
      error = Code::inconsistent_group_protocol;
      break;
    case 3:
      request.protocol_type.clear();
      error = Code::inconsistent_group_protocol;
      break;
    default:
      request.member_id = "nobody";
      error = Code::unknown_member_id;
      break;
  }
  const auto response = api.call(request, api.version<JoinGroupRequest>());
  if (response) api.expect_code(response->error_code, error, "an invalid argument");
}

void test_invalid_heartbeat(GroupRound& round) {
  ApiClient& api = round.api;
  if (api.cluster.plan.ensemble > 0) return;
  ConsumerGroupHeartbeatRequest request = new_first_heartbeat(round);
  Code error = Code::invalid_request;
  const std::uint64_t choice = api.random.below(11);
  switch (choice) {
    case 0: request.instance_id = ""; break;
    case 1: request.rack_id = ""; break;
    case 2: request.member_epoch = -3; break;
    case 3: request.member_epoch = -2; break;  // without an instance id
    case 4: request.rebalance_timeout_ms = -1; break;
    case 5: request.topic_partitions.reset(); break;
    case 6: request.topic_partitions->push_back({round.topic_id, {0}}); break;
    case 7: request.subscribed_topic_names.reset(); break;
    case 8: request.member_id.clear(); break;
    case 9:
      request.server_assignor = "other";
      error = Code::unsupported_assignor;
      break;
    default:
      request.subscribed_topic_regex = "(";
      error = Code::invalid_regular_expression;
      break;
  }
  const bool needs_version_1 = request.member_id.empty() || request.subscribed_topic_regex;
  const auto response = api.call(request, api.version<ConsumerGroupHeartbeatRequest>(needs_version_1 ? 1 : 0));
  if (response)
    api.expect_code(response->error_code, error, fmt::format("invalid argument {}", choice), {Code::unsupported_version});
}

void test_classic_member(GroupRound& round) { ClassicMemberTest{round}.run(); }

void test_consumer_member(GroupRound& round) {
  ApiClient& api = round.api;
  ConsumerGroupHeartbeatRequest join = new_first_heartbeat(round);
  const std::int16_t version = api.version<ConsumerGroupHeartbeatRequest>();
  if (version == 0 && api.random.chance(1, 2)) join.member_id.clear();
  if (api.random.chance(1, 2)) join.instance_id = "instance";
  if (api.random.chance(1, 2)) join.rack_id = "rack";
  if (api.random.chance(1, 2)) join.server_assignor = api.one_of({"uniform", "range"});
  limit_to_session(round, setting_ms(api, "group.consumer.session.timeout.ms"));
  const auto joined = api.call(join, version);
  if (!joined || !round.expect_code(joined->error_code, Code::none, "the first member")) return;
  const GroupIdentity self{joined->member_id.value_or(""), joined->member_epoch};
  api.expect(!self.member_id.empty() && self.generation > 0 && joined->assignment &&
                 joined->heartbeat_interval_ms == setting_ms(api, "group.consumer.heartbeat.interval.ms"),
             "returned no member id, epoch, assignment or heartbeat interval");
  const std::int16_t with_epochs = api.version<protocol::OffsetCommitRequest>(first_commit_with_member_epochs);
  for (std::int32_t left = api.between(2, 8); left > 0 && api.is_active(); --left) {
    switch (api.random.below(8)) {
      case 0: describe_consumer_group(round, join, self); break;
      case 1: test_list_groups(round, "Stable", "consumer"); break;
      case 2: test_delete_group(round, Code::non_empty_group); break;
      case 3: test_offset_delete(round, Code::group_subscribed_to_topic); break;
      case 4: test_commit(round, {self.member_id, self.generation + 1}, Code::stale_member_epoch, with_epochs); break;
      case 5: test_commit(round, self, Code::unsupported_version, first_commit_with_member_epochs - 1); break;
      default: test_commit(round, self, Code::none, with_epochs); break;
    }
  }
  ConsumerGroupHeartbeatRequest leave;
  leave.group_id = round.group;
  leave.member_id = self.member_id;
  leave.instance_id = join.instance_id;
  leave.member_epoch = -1;
  const auto left = api.call(leave, version);
  if (!left || !round.expect_code(left->error_code, Code::none, "a member that leaves")) return;
  api.expect(left->member_epoch == -1, "returned epoch {} to a member that left", left->member_epoch);
}

}  // namespace squall::scenarios::conformance
