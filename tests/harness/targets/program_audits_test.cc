// The audits of server programs get invented writes and responses. Each rule has a case that passes and one that fails.
#include <gmock/gmock.h>

#include <set>
#include <string>

#include "core/protocol/framing.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/vote.h"
#include "core/protocol/record_batch_builder.h"
#include "sim/features/servers/audits/file_claims.h"
#include "sim/features/servers/audits/group_rules.h"
#include "sim/features/servers/audits/partition_audit.h"
#include "sim/features/servers/audits/response_audit.h"
#include "sim/features/servers/audits/transaction_audit.h"
#include "sim/features/servers/segment_files.h"
#include "tests/harness/service/service_fixture.h"

namespace squall::scenarios::program_audits_test {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

struct AuditedRun : CalmRun {
  using CalmRun::CalmRun;

  // Returns the batch, which `server` has written.
  ByteBuffer write(NodeIndex server, const std::string& log, std::int64_t offset, std::int32_t epoch, ByteView key = {},
                   ByteView value = {}) {
    protocol::RecordBatchBuilder builder;
    protocol::Compressor compressor;
    builder.start({.base_offset = Offset{offset}, .partition_leader_epoch = LeaderEpoch{epoch}});
    builder.append(0, key, value);
    const ByteView bytes = builder.finish(compressor);
    appends.parse(server, "/data/" + log + "/00000000000000000000.log", bytes, cluster.now(), [this](const SegmentAppend& one) {
      partitions.appended(one);
      epochs.appended(one);
    });
    pass(milliseconds{1});
    return {bytes.begin(), bytes.end()};
  }

  template <class Request>
  void exchange(const Request& request, const typename Request::Response& response, NodeIndex client = 1,
                NodeIndex server = 0) {
    ByteBuffer sent;
    ByteBuffer received;
    {
      protocol::Writer request_writer{sent};
      request_writer.string("client", false, "client_id");
      request_writer.unsigned_varint(0);
      EXPECT_TRUE(encode(request_writer, Request::version_max, request).has_value());
      protocol::Writer response_writer{received};
      response_writer.unsigned_varint(0);
      EXPECT_TRUE(encode(response_writer, Request::version_max, response).has_value());
    }
    responses.answered({.client = client,
                        .server = server,
                        .api = static_cast<protocol::ApiKey>(Request::api_key),
                        .version = Request::version_max,
                        .sent = cluster.now(),
                        .first_in_line = cluster.now(),
                        .request = sent,
                        .response = received});
  }

  [[nodiscard]] std::string violations() const {
    std::string text;
    for (const Finding& finding : audited.findings()) text += std::string{finding.check} + ": " + finding.what + "\n";
    return text;
  }

  CheckList audited{[this] { return cluster.now(); }};
  SegmentAppends appends;
  AuditScope scope{cluster, model, audited, appends};
  std::set<std::uint64_t> observations;
  PartitionAudit partitions{scope};
  EpochAudit epochs{scope};
  ResponseAudit responses{scope, epochs, observations};
};

struct ProgramAudits : testing::Test, AuditedRun {};

TEST_F(ProgramAudits, TwoServersMayNotWriteInOneLeaderEpoch) {
  write(0, "orders-0", 0, 3);
  write(1, "orders-0", 0, 3);
  write(1, "orders-0", 1, 4);
  EXPECT_EQ(violations(), "");
  write(0, "orders-0", 2, 4);
  EXPECT_THAT(violations(), HasSubstr("one_leader_an_epoch"));
}

TEST_F(ProgramAudits, AVoterGrantsOneVotePerEpoch) {
  const auto grant = [&](std::int32_t epoch, std::int32_t candidate, bool is_pre_vote) {
    protocol::VoteRequest request;
    auto& partition = request.topics.emplace_back().partitions.emplace_back();
    partition.replica_epoch = epoch;
    partition.replica_id = candidate;
    partition.pre_vote = is_pre_vote;
    protocol::VoteResponse response;
    response.topics.emplace_back().partitions.emplace_back().vote_granted = true;
    exchange(request, response);
  };
  grant(5, 2, false);
  grant(5, 3, true);
  grant(6, 3, false);
  EXPECT_EQ(violations(), "");
  grant(6, 2, false);
  EXPECT_THAT(violations(), HasSubstr("votes_valid"));
}

// The second server sends a Vote in epoch 4, and gets INVALID_REQUEST.
std::string violations_of_invalid_vote(std::string_view fault, std::int32_t epoch_of_log, bool is_kafka = true) {
  AuditedRun test{{.faults = fmt::format("[[fault]]\nat = '100ms'\n{} = {{ node = 'broker.2', for = '100ms' }}", fault)}};
  test.cluster.has_apache_kafka = is_kafka;
  protocol::VoteRequest request;
  auto& candidate = request.topics.emplace_back().partitions.emplace_back();
  candidate.replica_epoch = 4;
  candidate.last_offset_epoch = epoch_of_log;
  protocol::VoteResponse response;
  response.topics.emplace_back().partitions.emplace_back().error_code =
      std::to_underlying(protocol::ErrorCode::invalid_request);
  test.exchange(request, response);
  return test.violations();
}

TEST(InsideWaiver, candidacy_resumed) { EXPECT_EQ(violations_of_invalid_vote("crash", 4), ""); }

TEST(OutsideWaiver, candidacy_resumed) {
  EXPECT_THAT(violations_of_invalid_vote("pause", 4), HasSubstr("INVALID_REQUEST"));
  EXPECT_THAT(violations_of_invalid_vote("crash", 3), HasSubstr("INVALID_REQUEST"));
  EXPECT_THAT(violations_of_invalid_vote("crash", 4, false), HasSubstr("INVALID_REQUEST"));
}

// The first server logs an expired session, and `later` gets a request that fails.
std::string violations_after_lost_session(const std::string& faults, milliseconds later, milliseconds before = {}) {
  AuditedRun test{{.faults = faults}};
  test.pass(before);
  test.responses.lost_zookeeper_session(0);
  test.pass(later);
  test.exchange(protocol::BrokerHeartbeatRequest{},
                {.error_code = std::to_underlying(protocol::ErrorCode::unknown_server_error)});
  return test.violations();
}

constexpr const char* early_pause = "[[fault]]\nat = '100ms'\npause = { node = 'broker.2', for = '100ms' }";

TEST(InsideWaiver, zookeeper_session_lost) { EXPECT_EQ(violations_after_lost_session(early_pause, {}), ""); }

TEST(OutsideWaiver, zookeeper_session_lost) {
  EXPECT_THAT(violations_after_lost_session(early_pause, milliseconds{1}), HasSubstr("UNKNOWN_SERVER_ERROR"));
  EXPECT_THAT(violations_after_lost_session("", {}), HasSubstr("UNKNOWN_SERVER_ERROR"));
  EXPECT_THAT(violations_after_lost_session(early_pause, {}, std::chrono::seconds{19}), HasSubstr("UNKNOWN_SERVER_ERROR"));
}

TEST(DivergentAppend, IsPermittedOnlyAtTheLogStartOrAfterCompaction) {
  const std::vector<StoredBatch> stored{{Offset{0}, Offset{4}}};
  EXPECT_TRUE(may_have_dropped_previous_batch({}, Offset{0}, Offset{4}, false));
  EXPECT_TRUE(may_have_dropped_previous_batch(stored, Offset{0}, Offset{5}, true));
  EXPECT_FALSE(may_have_dropped_previous_batch(stored, Offset{0}, Offset{4}, true));
  EXPECT_FALSE(may_have_dropped_previous_batch(stored, Offset{0}, Offset{5}, false));
}

TEST_F(ProgramAudits, AControllerRejectsAnOldBrokerEpoch) {
  epochs.registered(NodeId{2}, 40, 0);
  protocol::BrokerHeartbeatRequest request;
  request.broker_id = 2;
  request.broker_epoch = 7;
  exchange(request, {});  // it was sent before the commit was known
  pass(milliseconds{1});
  exchange(request, {.error_code = std::to_underlying(protocol::ErrorCode::stale_broker_epoch)});
  EXPECT_THAT(violations(), testing::Not(HasSubstr("controller_decisions_valid")));
  exchange(request, {});
  EXPECT_THAT(violations(), HasSubstr("from broker 2 with epoch 7, although its registration with epoch 40"));
}

TEST_F(ProgramAudits, ALeaderSendsNoRecordsToAFollowerOfAnOldEpoch) {
  const ByteBuffer batch = write(0, "orders-0", 0, 4);
  const auto fetch = [&](std::int32_t epoch) {
    protocol::FetchRequest request;
    protocol::FetchResponse response;
    request.topics.emplace_back().partitions.emplace_back().current_leader_epoch = epoch;
    auto& partition = response.responses.emplace_back().partitions.emplace_back();
    partition.high_watermark = partition.last_stable_offset = 1;
    partition.log_start_offset = 0;
    partition.records = protocol::Records::of(batch);
    request.topics.back().topic_id = response.responses.back().topic_id = cluster.newest_image()->find("orders")->id;
    exchange(request, response);
  };
  fetch(4);
  EXPECT_EQ(violations(), "");
  fetch(3);
  EXPECT_THAT(violations(), HasSubstr("fetches in leader epoch 3, although it has written in epoch 4"));
}

TEST_F(ProgramAudits, AMemberGetsOnlyAnEpochThatIsWritten) {
  ByteBuffer key;
  ByteBuffer value;
  {
    protocol::Writer key_writer{key};
    protocol::Writer value_writer{value};
    protocol::ConsumerGroupMetadataValue group;
    group.epoch = 5;
    ASSERT_TRUE(
        protocol::encode_record_key(key_writer, protocol::GroupKey{protocol::ConsumerGroupMetadataKey{"g"}}).has_value());
    ASSERT_TRUE(protocol::encode_record_value(value_writer, 0, protocol::GroupValue{group}).has_value());
  }
  write(0, "__consumer_offsets-0", 0, 0, key, value);
  protocol::ConsumerGroupHeartbeatRequest request;
  request.group_id = "g";
  protocol::ConsumerGroupHeartbeatResponse response;
  response.member_epoch = 5;
  exchange(request, response);
  EXPECT_EQ(violations(), "");
  response.member_epoch = 6;
  exchange(request, response);
  EXPECT_THAT(violations(), HasSubstr("group_responses_committed"));
}

TEST_F(ProgramAudits, AStoredGroupKeepsItsEpochAndGivesAPartitionToOneMember) {
  LoggedGroup group;
  group.epoch = 5;
  group.owner_counts[{Uuid{}, 0}] = 1;
  check_stored_group(scope, "g", group, 5);
  EXPECT_EQ(violations(), "");
  group.owner_counts[{Uuid{}, 0}] = 2;
  check_stored_group(scope, "g", group, 6);
  EXPECT_THAT(violations(), testing::AllOf(HasSubstr("goes from 6 to 5"), HasSubstr("for 2 members")));
}

// The leader answers many Fetch requests at once, from `later` after the fault.
std::string violations_of_spinning_consumer(std::string_view fault, milliseconds later) {
  AuditedRun test{
      {.config = "broker.session.timeout.ms = 1000, replica.lag.time.max.ms = 1000",
       .faults = fmt::format("[[fault]]\nat = '999ms'\ndelay = '100ms'\n{} = {{ node = 'leader(orders/0)', for = '100ms' }}",
                             fault)}};
  const auto pass_sampled = [&](milliseconds time) {
    for (milliseconds passed{}; passed < time; passed += milliseconds{100}) {
      test.responses.sample();
      test.pass(milliseconds{100});
    }
  };
  pass_sampled(later + milliseconds{300});
  protocol::FetchRequest request;
  request.max_wait_ms = 500;
  const NodeIndex leader = find_server_node(test.cluster, test.cluster.view().partition("orders", 0)->leader)->node;
  for (int count = 0; count < 200; ++count) {
    if (count == 199) pass_sampled(milliseconds{1000});
    test.exchange(request, {}, test.cluster.clients.front()->node, leader);
  }
  return test.violations();
}

TEST(InsideWaiver, fetch_above_high_watermark) { EXPECT_EQ(violations_of_spinning_consumer("restart", {}), ""); }

TEST(OutsideWaiver, fetch_above_high_watermark) {
  EXPECT_THAT(violations_of_spinning_consumer("restart", milliseconds{8000}), HasSubstr("work_bounded"));
  EXPECT_THAT(violations_of_spinning_consumer("pause", {}), HasSubstr("work_bounded")) << "there was no election";
}

// The recovery point is 10, and the batches from offset 4 are not synced.
std::size_t violations_of_recovery_point(CheckList& checks, std::int64_t log_start_max, std::int64_t recovery_point = 10) {
  check_durability_claim(checks, {.replica = log_subject("orders-0", NodeId{1}),
                                  .server = "broker-1",
                                  .file = "recovery-point-offset-checkpoint",
                                  .end = Offset{recovery_point},
                                  .first_unsynced = Offset{4},
                                  .log_start_max = Offset{log_start_max}});
  return checks.findings().size();
}

TEST(InsideWaiver, recovery_point_at_log_start) {
  CheckList checks{[] { return Instant{}; }};
  EXPECT_EQ(violations_of_recovery_point(checks, 10), 0);
  EXPECT_EQ(checks.waivers().records().at(0).anomalies, 1);
}

TEST(OutsideWaiver, recovery_point_at_log_start) {
  CheckList checks{[] { return Instant{}; }};
  EXPECT_EQ(violations_of_recovery_point(checks, 10), 0);
  EXPECT_EQ(violations_of_recovery_point(checks, 10, 11), 1);
}

TEST(MetadataGaps, AreSkippedOnlyBelowTheSnapshot) {
  const std::vector<StoredBatch> batches{{Offset{2}, Offset{4}, 0}, {Offset{6}, Offset{8}, 0}, {Offset{9}, Offset{12}, 0}};
  EXPECT_EQ(start_after_gaps(batches, Offset{2}, Offset{5}), Offset{2});
  EXPECT_EQ(start_after_gaps(batches, Offset{2}, Offset{8}), Offset{6});
  EXPECT_EQ(start_after_gaps(batches, Offset{2}, Offset{9}), Offset{9});
}

TEST(UnconfirmedState, NeedsAFaultOrASlowReplicaAfterOne) {
  const Instant written{std::chrono::seconds{9}};
  WrittenBatch batch;
  batch.written = written;
  batch.last_copied = written + milliseconds{200};
  batch.copies = 3;
  EXPECT_FALSE(may_be_unconfirmed(batch, 3, written - milliseconds{1}));
  EXPECT_TRUE(may_be_unconfirmed(batch, 3, written));
  const Instant earlier_fault{std::chrono::seconds{2}};
  EXPECT_TRUE(may_be_unconfirmed(batch, 4, earlier_fault));
  batch.last_copied += milliseconds{1};
  EXPECT_TRUE(may_be_unconfirmed(batch, 3, earlier_fault));
  EXPECT_FALSE(may_be_unconfirmed(batch, 4, {}));
}

}  // namespace
}  // namespace squall::scenarios::program_audits_test
