// The audit of a real coordinator. A test makes the coordinator look wrong by changing its effects, its settings or its clock,
// or by showing the audit another request.
#include "sim/features/groups/nodes/coordinator_audit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "tests/broker/groups/fixture.h"

namespace squall::scenarios {
namespace coordinator_audit_test {
namespace {

using namespace std::chrono_literals;
using broker::GroupEffects;
using broker::GroupStep;
using protocol::ErrorCode;
using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

class Audited : public testing::Test, public AuditHost {
 public:
  [[nodiscard]] Subject subject(std::string_view group) const override { return {.group = group}; }
  void fail(const Check& check, std::string_view, std::string_view, const std::string& what) override {
    violations.push_back(std::string{check.info().name} + ": " + what);
  }
  void offset_expired(const std::string&, const CommitKey&) override { ++expired; }
  void group_deleted(const std::string&) override { ++deleted; }
  void member_timed_out(const std::string&, const std::string&, const MemberTimeout&) override { ++timed_out; }
  void membership_work(const std::string&) override {}

  void SetUp() override {
    topics.add("orders", 4);
    load();
  }

  // The coordinator misses the last `skipped` records.
  void load(std::size_t skipped = 0) {
    coordinator.emplace(config, Random{++last_request});
    audit.emplace(audit_config, checks, *this);
    for (std::size_t offset = 0; offset < log.size(); ++offset) {
      const broker::GroupRecord& record = log[offset];
      audit->replay(static_cast<std::int64_t>(offset), record.key, record.value);
      if (offset + skipped >= log.size()) continue;
      const auto key = protocol::decode_group_key(record.key);
      if (record.value) {
        const auto value = protocol::decode_group_value(load_be<std::int16_t>(record.key.data()), *record.value);
        coordinator->replay(*key, &*value);
      } else {
        coordinator->replay(*key, nullptr);
      }
    }
    audit->log_ends_at(std::ssize(log));
    observe(GroupStep::Loaded{}, coordinator->loaded(at));
  }

  void observe(const GroupStep::Input& input, GroupEffects effects) {
    if (tamper) std::exchange(tamper, nullptr)(effects);
    audit->stepped({.at = at, .input = input, .effects = effects, .coordinator = *coordinator});
    log.insert(log.end(), effects.records.begin(), effects.records.end());
    for (const broker::GroupReply& reply : effects.replies) responses.insert_or_assign(reply.request, reply.answer);
  }

  // The audit sees `shown`, if there is one. Returns a default response if the request waits.
  template <class Request>
  typename Request::Response send(const Request& request, const Request* shown = nullptr) {
    const broker::GroupCall call{.at = at, .request = ++last_request, .version = 9, .client_id = "c", .client_host = "h"};
    observe(GroupStep::Request{&call, shown == nullptr ? &request : shown}, coordinator->step(call, request));
    return responses.contains(call.request) ? std::get<typename Request::Response>(responses.at(call.request))
                                            : typename Request::Response{};
  }

  // The coordinator's clock is `ahead` of the audit's.
  void tick_after(Duration time, Duration ahead = {}) {
    at.now += time;
    at.wall_ms += to_ms(time);
    observe(GroupStep::Tick{}, coordinator->tick({at.now + ahead, at.wall_ms, &topics}));
  }

  static protocol::JoinGroupRequest join_request(const std::string& member, const std::string& topic = "orders") {
    protocol::JoinGroupRequest request;
    request.group_id = "billing";
    request.session_timeout_ms = 10'000;
    request.rebalance_timeout_ms = 60'000;
    request.member_id = member;
    request.protocol_type = "consumer";
    request.protocols.push_back({"range", broker::subscription_to({topic})});
    return request;
  }
  static protocol::OffsetCommitRequest commit_request(const std::string& member, std::int32_t generation) {
    protocol::OffsetCommitRequest request;
    request.group_id = "billing";
    request.member_id = member;
    request.generation_id_or_member_epoch = generation;
    request.topics.push_back({"orders", {}, {{0, 17, 3, ""}}});
    return request;
  }
  static protocol::ConsumerGroupHeartbeatRequest consumer_heartbeat(const std::string& member, std::int32_t epoch) {
    protocol::ConsumerGroupHeartbeatRequest request;
    request.group_id = "billing";
    request.member_id = member;
    request.member_epoch = epoch;
    request.rebalance_timeout_ms = 60'000;
    request.subscribed_topic_names = std::vector<std::string>{"orders"};
    request.topic_partitions.emplace();
    return request;
  }

  std::string join_new() {
    std::string member = send(join_request("")).member_id;
    send(join_request(member));
    return member;
  }
  void sync(const std::string& member) {
    protocol::SyncGroupRequest request;
    request.group_id = "billing";
    request.generation_id = 1;
    request.member_id = member;
    send(request);
  }
  void leave(const std::string& member) {
    protocol::LeaveGroupRequest request;
    request.group_id = "billing";
    request.members.push_back({member, std::nullopt, std::nullopt});
    send(request);
  }
  // The only member of a stable classic group in generation 1.
  std::string stable_member() {
    std::string member = join_new();
    tick_after(config.initial_rebalance_delay);
    sync(member);
    EXPECT_THAT(violations, IsEmpty());
    return member;
  }

  void expect_violation(const std::string& check, const std::string& text) const {
    EXPECT_THAT(violations, Contains(AllOf(StartsWith(check), HasSubstr(text))));
  }

  CheckList list;
  CoordinatorChecks checks{list};
  broker::GroupConfig config;
  broker::GroupConfig audit_config;
  broker::KnownTopics topics;
  broker::GroupMoment at{Instant{1s}, 1'800'000'000'000, &topics};
  std::optional<broker::GroupCoordinator> coordinator;
  std::optional<CoordinatorAudit> audit;
  std::function<void(GroupEffects&)> tamper;  // for the next step
  std::vector<broker::GroupRecord> log;
  std::map<broker::GroupRequestId, broker::GroupAnswer> responses;
  broker::GroupRequestId last_request = 0;
  std::vector<std::string> violations;
  int expired = 0;
  int deleted = 0;
  int timed_out = 0;
};

TEST_F(Audited, ACorrectCoordinatorPassesFromFirstJoinToDeletion) {
  const std::string member = stable_member();
  send(commit_request(member, 1));
  load();
  send(consumer_heartbeat("modern", 0));
  tick_after(config.consumer_session_timeout);
  tick_after(config.offsets_retention);
  EXPECT_THAT(violations, IsEmpty());
  EXPECT_EQ(timed_out, 1);
  EXPECT_EQ(expired, 1);
  EXPECT_EQ(deleted, 1);
}

TEST_F(Audited, ACommitMustWaitForTheHighWatermark) {
  send(commit_request(stable_member(), 1));
  const std::optional<std::int64_t> required = audit->take_required_offset(last_request);
  ASSERT_EQ(required, std::ssize(log));
  audit->check_committed(*required, *required);
  EXPECT_THAT(violations, IsEmpty());
  audit->check_committed(*required, *required - 1);
  expect_violation("group_responses_committed", "high watermark");
}

TEST_F(Audited, AResponseIsReadyOnceEveryRecordIsKnownToBeCommitted) {
  const std::string member = stable_member();
  send(commit_request(member, 1));
  EXPECT_FALSE(audit->is_ready(last_request));
  audit->check_committed(std::ssize(log), std::ssize(log));
  send(commit_request(member, 7));  // rejected, so it writes nothing
  EXPECT_TRUE(audit->is_ready(last_request));
  send(commit_request(member, 1));
  EXPECT_FALSE(audit->is_ready(last_request));
}

TEST_F(Audited, ALoadMustReplayEveryRecord) {
  send(commit_request(stable_member(), 1));
  load(1);
  expect_violation("group_state_matches_log", "has 0 offsets");
  audit->log_ends_at(std::ssize(log) + 1);
  expect_violation("group_state_matches_log", "the log ends at");
}

TEST_F(Audited, ALoadMayEndBeforeBatchesThatTheCleanerHasEmptied) {
  audit->log_ends_at(std::ssize(log) + 1, [](std::int64_t) { return false; });
  EXPECT_THAT(violations, IsEmpty());
  audit->log_ends_at(std::ssize(log) + 2, [](std::int64_t) { return true; });
  expect_violation("group_state_matches_log", "the log ends at " + std::to_string(log.size() + 2));
}

class AuditedTransaction : public Audited {
 protected:
  static broker::TransactionalCommit pending_commit(const std::string& member, std::int32_t generation) {
    return {commit_request(member, generation), ProducerId{7}, ProducerEpoch{0}};
  }
  void end(bool commit) {
    const broker::OffsetsMarker marker{.producer_id = ProducerId{7}, .producer_epoch = ProducerEpoch{0}, .commit = commit};
    ++last_request;
    observe(GroupStep::Marker{last_request, &marker}, coordinator->end_transaction(last_request, marker));
  }
  void fetch_stable() {
    broker::FetchGroupOffsets request;
    request.group_id = "billing";
    request.require_stable = true;
    request.topics.emplace().push_back({"orders", {}, {0, 1, 2, 3}});
    const broker::GroupCall call{.at = at, .request = ++last_request, .version = 8, .client_id = "c", .client_host = "h"};
    observe(GroupStep::Request{&call, &request}, coordinator->step(call, request));
  }
};

TEST_F(AuditedTransaction, APendingOffsetMustBeReportedAsUnstable) {
  const std::string member = stable_member();
  for (const bool commit : {false, true}) {
    send(pending_commit(member, 1));
    fetch_stable();
    end(commit);
    fetch_stable();
  }
  EXPECT_THAT(violations, IsEmpty());
  send(pending_commit(member, 1));
  tamper = [](GroupEffects& effects) {
    auto& response = std::get<protocol::OffsetFetchResponse::OffsetFetchResponseGroup>(effects.replies.front().answer);
    for (auto& partition : response.topics.front().partitions) partition.error_code = 0;
  };
  fetch_stable();
  expect_violation("group_state_matches_log", "as stable");
}

TEST_F(AuditedTransaction, ACommitMustBeFencedAndWrittenInItsTransaction) {
  const std::string member = stable_member();
  const broker::TransactionalCommit old = pending_commit(member, 0);
  send(pending_commit(member, 1), &old);
  expect_violation("group_errors_correct", "instead of ILLEGAL_GENERATION");
  tamper = [](GroupEffects& effects) { effects.transaction->is_marker = false; };
  end(true);
  expect_violation("group_offsets_retained", "does not write a transaction marker");
}

TEST_F(Audited, AnEpochMustBeLogged) {
  send(consumer_heartbeat("a", 0));
  tamper = [](GroupEffects& effects) {
    std::erase_if(effects.records, [](const broker::GroupRecord& record) {
      return std::holds_alternative<protocol::ConsumerGroupMetadataKey>(*protocol::decode_group_key(record.key));
    });
  };
  send(consumer_heartbeat("b", 0));
  expect_violation("group_state_matches_log", "has epoch 2");
}

TEST_F(Audited, ADescriptionMustMatchTheLog) {
  send(consumer_heartbeat("a", 0));
  const broker::DescribeConsumerGroup request{"billing"};
  const auto describe = [&] {
    const broker::GroupCall call{.at = at, .request = ++last_request, .version = 1, .client_id = "c", .client_host = "h"};
    observe(GroupStep::Request{&call, &request}, coordinator->step(call, request));
  };
  describe();
  EXPECT_THAT(violations, IsEmpty());
  tamper = [](GroupEffects& effects) {
    std::get<protocol::ConsumerGroupDescribeResponse::DescribedGroup>(effects.replies.front().answer).group_epoch = 0;
  };
  describe();
  expect_violation("group_state_matches_log", "differs from its description");
}

TEST_F(Audited, ACommitOfAnOldGenerationMustFail) {
  const std::string member = stable_member();
  const protocol::OffsetCommitRequest old = commit_request(member, 0);
  send(commit_request(member, 1), &old);
  expect_violation("group_errors_correct", "instead of ILLEGAL_GENERATION");
}

TEST_F(Audited, ACurrentMemberMustNotBeFenced) {
  send(consumer_heartbeat("a", 0));
  const protocol::ConsumerGroupHeartbeatRequest current = consumer_heartbeat("a", 1);
  send(consumer_heartbeat("a", 7), &current);
  expect_violation("group_errors_correct", "with FENCED_MEMBER_EPOCH");
}

TEST_F(Audited, AClassicMemberMustNotBeEvictedEarly) {
  stable_member();
  tick_after(10s - 1ns, 1ns);
  expect_violation("group_membership_valid", "no timeout has expired");
}

TEST_F(Audited, AConsumerMemberMustNotBeEvictedEarly) {
  send(consumer_heartbeat("a", 0));
  tick_after(config.consumer_session_timeout - 1ns, 1ns);
  expect_violation("group_membership_valid", "no timeout has expired");
}

TEST_F(Audited, AnExpiredSessionMustEnd) {
  stable_member();
  tick_after(11s, -2s);
  expect_violation("group_timeouts_enforced", "expired 1000 ms ago");
}

TEST_F(Audited, ACommitWithTooMuchMetadataRenewsTheSession) {
  protocol::OffsetCommitRequest commit = commit_request(stable_member(), 1);
  commit.topics[0].partitions[0].committed_metadata = std::string(config.offset_metadata_max_bytes + 1, 'm');
  tick_after(5s);
  EXPECT_EQ(send(commit).topics.at(0).partitions.at(0).error_code, std::to_underlying(ErrorCode::offset_metadata_too_large));
  tick_after(9s);
  EXPECT_THAT(violations, IsEmpty());
  tick_after(2s, -2s);
  expect_violation("group_timeouts_enforced", "expired 1000 ms ago");
}

// A new member with a session timeout of 6 s waits for the rebalance of generation 1.
class AuditedNewMember : public Audited {
 protected:
  void join(std::int32_t coordinator_session_ms = 6'000) {
    old_member = stable_member();
    new_member = send(join_request("")).member_id;
    protocol::JoinGroupRequest request = join_request(new_member);
    protocol::JoinGroupRequest shown = request;
    request.session_timeout_ms = coordinator_session_ms;
    shown.session_timeout_ms = 6'000;
    send(request, &shown);
  }
  static protocol::HeartbeatRequest heartbeat(const std::string& member, std::int32_t generation) {
    protocol::HeartbeatRequest request;
    request.group_id = "billing";
    request.member_id = member;
    request.generation_id = generation;
    return request;
  }
  // The coordinator gets the new member's valid heartbeat, and evicts the member after its session timeout.
  void expire_after(const protocol::HeartbeatRequest& shown, Duration early_by = {}) {
    send(heartbeat(new_member, 1), &shown);
    EXPECT_THAT(violations, IsEmpty());
    tick_after(6s - early_by, early_by);
  }

  std::string old_member;
  std::string new_member;
};

TEST_F(AuditedNewMember, ItsHeartbeatStartsItsSessionTimeout) {
  join();
  expire_after(heartbeat(new_member, 1));
  EXPECT_THAT(violations, IsEmpty());
  EXPECT_EQ(timed_out, 1);
}

TEST_F(AuditedNewMember, ItMustGetItsWholeSessionTimeout) {
  join();
  expire_after(heartbeat(new_member, 1), 1ms);
  expect_violation("group_membership_valid", "no timeout has expired");
}

TEST_F(AuditedNewMember, ARejectedHeartbeatMustNotShortenItsTimeout) {
  join();
  tamper = [](GroupEffects& effects) {
    std::get<protocol::HeartbeatResponse>(effects.replies.front().answer).error_code = to_wire(ErrorCode::illegal_generation);
  };
  expire_after(heartbeat(new_member, 0));
  expect_violation("group_membership_valid", "no timeout has expired");
}

TEST_F(AuditedNewMember, AnotherMembersHeartbeatMustNotShortenItsTimeout) {
  join();
  expire_after(heartbeat(old_member, 1));
  expect_violation("group_membership_valid", "no timeout has expired");
}

TEST_F(AuditedNewMember, ItsCommitNeedsATimerForTheShorterTimeout) {
  join(10'000);
  EXPECT_THAT(violations, IsEmpty());
  send(commit_request(new_member, 1));
  expect_violation("group_timeouts_enforced", "has no timer");
}

TEST_F(Audited, ASessionNeedsATimerAfterALoad) {
  send(consumer_heartbeat("a", 0));
  config.consumer_session_timeout *= 2;
  load();
  expect_violation("group_timeouts_enforced", "has no timer");
}

TEST_F(Audited, AGenerationMustWaitForTheInitialDelay) {
  join_new();
  tick_after(config.initial_rebalance_delay - 1ms, 1ms);
  expect_violation("group_rebalances_valid", "before all members have joined");
}

TEST_F(Audited, AnEpochNeedsACause) {
  send(consumer_heartbeat("a", 0));
  send(consumer_heartbeat("a", 1));
  topics.topics.at("orders").partitions = 5;
  coordinator->topics_changed();
  tamper = [this](GroupEffects&) { topics.topics.at("orders").partitions = 4; };
  send(consumer_heartbeat("a", 1));
  expect_violation("group_rebalances_valid", "nothing has changed");
}

TEST_F(Audited, ARegexMustFollowNewTopics) {
  protocol::ConsumerGroupHeartbeatRequest request = consumer_heartbeat("a", 0);
  request.subscribed_topic_regex = "bills.*";
  send(request);
  EXPECT_THAT(violations, IsEmpty());
  topics.add("bills-2", 1);
  audit->topics_changed();
  send(consumer_heartbeat("a", 1));
  expect_violation("group_assignments_valid", "regular expressions");
}

TEST_F(Audited, ATargetMustCoverNewPartitions) {
  send(consumer_heartbeat("a", 0));
  topics.topics.at("orders").partitions = 5;
  audit->topics_changed();
  send(consumer_heartbeat("a", 1));
  expect_violation("group_assignments_valid", "target of 4 partitions, but subscribes to 5");
}

TEST_F(Audited, APartitionMustBeRevokedBeforeItIsReleased) {
  const auto first = send(consumer_heartbeat("a", 0));
  send(consumer_heartbeat("b", 0));
  protocol::ConsumerGroupHeartbeatRequest still_owns = consumer_heartbeat("a", 1);
  for (const auto& topic : first.assignment->topic_partitions)
    still_owns.topic_partitions->push_back({topic.topic_id, topic.partitions});
  EXPECT_THAT(violations, IsEmpty());
  send(consumer_heartbeat("a", 1), &still_owns);
  expect_violation("group_assignments_valid", "require epoch 1 with 2 and 2");
}

TEST_F(Audited, AGroupMustDowngradeIfItsRecordFits) {
  send(consumer_heartbeat("modern", 0));
  const std::string member = join_new();
  const std::size_t records = log.size();
  const auto leave_with = [&](std::size_t limit, bool downgrades) {
    config.record_bytes_max = audit_config.record_bytes_max = limit;
    config.downgrades = downgrades;
    log.resize(records);
    load();
    send(consumer_heartbeat("modern", -1));
  };
  // The audit's upper bound for one member without partitions. 14 bytes are the group, client, host and protocol names.
  const std::size_t bound = 192 + 32 + 14 + member.size() + broker::subscription_to({"orders"}).size();
  leave_with(bound, true);
  leave_with(bound - 1, false);
  EXPECT_THAT(violations, IsEmpty());
  leave_with(bound, false);
  expect_violation("group_rebalances_valid", "does not downgrade");
}

TEST_F(Audited, AnEmptyGroupMustBeStoredIfItsRecordFits) {
  const std::string member = stable_member();
  send(commit_request(member, 1));
  config.record_bytes_max = audit_config.record_bytes_max = 110;
  load();
  leave(member);
  EXPECT_THAT(violations, IsEmpty());
  audit_config.record_bytes_max = 117;
  load();
  leave(member);
  expect_violation("group_state_matches_log", "differs from its record");
}

TEST_F(Audited, AnOffsetMustNotExpireEarly) {
  config.offsets_retention = 5min;
  load();
  const std::string member = stable_member();
  send(commit_request(member, 1));
  leave(member);
  tick_after(10min);
  expect_violation("group_offsets_retained", "has not expired");
}

TEST_F(Audited, AnOffsetMustExpire) {
  audit_config.offsets_retention = 5min;
  const std::string member = stable_member();
  send(commit_request(member, 1));
  leave(member);
  tick_after(10min);
  expect_violation("group_offsets_retained", "after the retention time");
}

TEST_F(Audited, ARebalanceMustFailWaitingSyncs) {
  join_new();
  const std::string follower = join_new();
  tick_after(config.initial_rebalance_delay);
  tick_after(config.initial_rebalance_delay);
  sync(follower);
  const std::string third = send(join_request("")).member_id;
  EXPECT_THAT(violations, IsEmpty());
  tamper = [](GroupEffects& effects) { effects.replies.clear(); };
  send(join_request(third));
  expect_violation("group_requests_answered", "does not respond to the SyncGroup");
}

TEST_F(Audited, SlicesOfARetentionCheckMustVisitEveryGroup) {
  protocol::OffsetCommitRequest request = commit_request("", -1);
  for (const char* const group : {"a", "b"}) {
    request.group_id = group;
    send(request);
  }
  const auto check = [&](const broker::GroupIds& slice) {
    observe(GroupStep::Tick{&slice, true}, coordinator->tick(at, slice, true));
  };
  for (const char* const group : {"a", "b", "a"}) check({group});
  EXPECT_THAT(violations, IsEmpty());
  check({"a"});
  EXPECT_THAT(violations, Contains(HasSubstr("skips 1 of the groups")));
}

TEST_F(Audited, SliceMustNotChangeOtherGroups) {
  send(commit_request("", -1));
  at.wall_ms += 2 * to_ms(config.offsets_retention);
  const broker::GroupIds shown{"other"};
  observe(GroupStep::Tick{&shown, true}, coordinator->tick(at, {"billing"}, true));
  EXPECT_THAT(violations, Contains(HasSubstr("is changed by a slice of other groups")));
}

}  // namespace
}  // namespace coordinator_audit_test
}  // namespace squall::scenarios
