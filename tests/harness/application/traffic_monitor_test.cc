// Each finding, and the correct applications whose traffic resembles it.
#include "core/base/random.h"
#include "reports/run/application_output.h"
#include "tests/harness/application/traffic.h"

namespace squall::scenarios::traffic {
namespace {

using namespace std::chrono_literals;

TEST_F(Traffic, RecordsThatTheLogReplacedOrLacksAreLost) {
  metadata();
  produce_version = 13;  // by topic id
  codec = protocol::Codec::zstd;
  acknowledge(produce("abcde"), 0);
  codec = protocol::Codec::gzip;
  store("abXY", 0);
  EXPECT_EQ(findings(), Names{"acknowledged_records_lost app 3"});
  EXPECT_EQ(describe(report().impact.losses.at(0)), "3 acknowledged records lost at offsets 2-4");
  EXPECT_EQ(report().impact.losses.at(0).cause, LossCause::acks1_truncation);
  log.elections = {{now + 1s, true}};
  EXPECT_EQ(report().impact.losses.at(0).at, now + 1s);
  EXPECT_EQ(report().impact.losses.at(0).cause, LossCause::unclean_election);
  EXPECT_FALSE(monitor.report(nullptr, now).impact.complete);
}

TEST_F(Traffic, RetentionAndCompactionAreNoLoss) {
  acknowledge(produce("abcdef"), 0);
  log.start = 2;
  store("c", 2);
  store("f", 5);
  EXPECT_EQ(findings(), Names{});
  EXPECT_TRUE(report().impact.complete);
}

TEST_F(Traffic, LossOutlastsTheRetentionOfItsOffsets) {
  acknowledge(produce("abc"), 0);
  acknowledge(produce("XY"), 1);
  const std::string many(2'000, 'z');
  log.start = 3;
  acknowledge(produce(many), 3);
  store(many, 3);
  EXPECT_EQ(findings(), Names{"acknowledged_records_lost app 2"});
  log.batches.back().records.back().content = 1;
  EXPECT_EQ(findings(), Names{"acknowledged_records_lost app 3"});
}

TEST_F(Traffic, ADeletedOrRecreatedTopicIsNoLoss) {
  metadata();
  acknowledge(produce("abc"), 0);
  metadata({8, 8});
  acknowledge(produce("de"), 0);
  protocol::DeleteTopicsRequest request;
  request.topic_names = {"t"};
  call(request, {}, 4);
  acknowledge(produce("f"), 0);
  store("f", 0);
  EXPECT_EQ(findings(), Names{});
}

TEST_F(Traffic, Acks0RecordsAreLostOnlyIfTheLogIsWhole) {
  acks = 0;
  produce("aabc");
  store("ac", 0);
  EXPECT_EQ(findings(), Names{"acknowledged_records_lost app 2"});
  log.start = 1;
  EXPECT_EQ(findings(), Names{});
  EXPECT_EQ(report().impact.notes.size(), 1U);
}

TEST_F(Traffic, OnlyCommittedTransactionsLoseRecords) {
  init_transactions();
  acknowledge(produce("ab"), 0);
  end_transaction(false);
  acknowledge(produce("cde"), 3);
  end_transaction(true);
  EXPECT_EQ(findings(), Names{"acknowledged_records_lost app 3"});
}

TEST_F(Traffic, ARetryIsADuplicateIfBothAttemptsAreInTheLog) {
  produce("ab");
  reconnect();
  now += 2s;
  acknowledge(produce("abc"), 2);
  store("XYabc", 0);
  EXPECT_EQ(findings(), Names{});
  log = {};
  store("ababc", 0);
  EXPECT_EQ(findings(), Names{"retry_duplicates app 2"});
  const Impact impact = report().impact;
  EXPECT_EQ(impact.records_acked, 3);
  EXPECT_EQ(impact.write_outage, 2002ms);
  EXPECT_EQ(impact.produce_latency.p99, 2s);
  EXPECT_EQ(impact.errors.at(0).name, "NETWORK_EXCEPTION");
}

TEST_F(Traffic, ARetryMayOvertakeASlowRequestWithANewTimestamp) {
  const std::int32_t first = produce("a");
  store("a", 0);
  now += 1s;
  timestamp_ms += 1'000;
  const std::int32_t second = produce("a");
  store("a", 1);
  acknowledge(first, 0);
  acknowledge(second, 1);
  EXPECT_EQ(findings(), Names{"retry_duplicates app 1"});
}

TEST_F(Traffic, AnIdempotentProducerMaySendAnEqualRecordAfterASlowOne) {
  is_idempotent = true;
  const std::int32_t first = produce("a");
  now += 1s;
  timestamp_ms += 1'000;
  const std::int32_t second = produce("a");
  acknowledge(first, 0);
  acknowledge(second, 1);
  store("a", 0);
  store("a", 1);
  EXPECT_EQ(findings(), Names{});
}

TEST_F(Traffic, EqualRecordsAreNoDuplicates) {
  acknowledge(produce("a"), 0);
  acknowledge(produce("a"), -1, ErrorCode::not_leader_or_follower);
  acknowledge(produce("a"), 1);
  store("aa", 0);
  EXPECT_EQ(findings(), Names{});
  // This one is written without a response, and not retried. The application then sends the same value again.
  timestamp_ms += 1'000;
  produce("b");
  store("b", 2);
  reconnect();
  timestamp_ms += 1'000;
  acknowledge(produce("b"), 3);
  store("b", 3);
  EXPECT_EQ(findings(), Names{});
}

TEST_F(Traffic, AnOutageIncludesTheTimeWithoutAConnection) {
  acknowledge(produce("a"), 0);
  now += 10s;
  timestamp_ms += 1'000;
  acknowledge(produce("b"), 1);
  EXPECT_EQ(report().impact.write_outage, 1ms);
  reconnect();
  now += 10s;
  timestamp_ms += 1'000;
  acknowledge(produce("c"), 2);
  EXPECT_EQ(report().impact.write_outage, 9003ms);
}

TEST_F(Traffic, ATransactionHangsIfItsProducerLivesAndDoesNotEndIt) {
  init_transactions();
  store("abc", 0);
  acknowledge(produce("a"), 0);
  now += 4s;
  end_transaction(true);
  // The cluster delays this one.
  acknowledge(produce("b"), 1);
  const std::int32_t slow = produce("c");
  now += 20s;
  EXPECT_EQ(findings(), Names{});
  acknowledge(slow, 2);
  now += 4s;
  EXPECT_EQ(findings(), Names{});
  now += 2s;
  metadata();
  reconnect();
  EXPECT_EQ(findings(), Names{"hanging_transaction app 1"});
}

TEST_F(Traffic, ACrashLeavesATransactionOpenUntilTheRestart) {
  init_transactions();
  acknowledge(produce("a"), 0);
  reconnect();
  EXPECT_EQ(findings(), Names{"transaction_left_open app 1"});
  init_transactions();
  now += 60s;
  EXPECT_EQ(findings(), Names{});
}

TEST_F(Traffic, ACommitPastTheFetchedRecordsShowsInAnIdleFetchSession) {
  fetch_version = 16;
  consumer_heartbeat(0);
  metadata();  // names the assigned topic
  fetch(0, 10);
  fetch(10, 0);
  commit(10);
  fetch(std::nullopt, 0);
  EXPECT_EQ(findings(), Names{});
  commit(11);
  fetch(std::nullopt, 0);
  EXPECT_EQ(findings(), Names{"commit_past_fetched app 1"});
}

TEST_F(Traffic, SeeksAndAdminResetsAreNoFindings) {
  join();
  fetch(0, 10);
  commit(50);
  fetch(10, 0);  // sent before the seek
  fetch(50, 10);
  fetch(60, 0);
  now += 5s;
  commit(60);
  now += 5s;
  fetch(20, 40);
  fetch(60, 0);
  commit(30);
  fetch(60, 0);
  now += 5s;
  commit(5);  // kafkajs commits first
  fetch(5, 10);
  leave();
  member = "";
  commit(900);
  commit(15);
  member = "m2";
  join();
  fetch(60, 10);
  commit(70);
  EXPECT_EQ(findings(), Names{});
}

TEST_F(Traffic, AStaleCommitIsARewind) {
  join();
  fetch(0, 20);
  fetch(20, 0);
  commit(20);
  commit(8);
  fetch(20, 0);
  EXPECT_EQ(findings(), Names{"offset_rewind app 12"});
}

TEST_F(Traffic, AnOffsetResetRewindsOrSkips) {
  fetch(100, 0, ErrorCode::offset_out_of_range);
  list_offsets(0);
  fetch(0, 10);
  fetch(10, 0, ErrorCode::offset_out_of_range);
  list_offsets(40);
  fetch(40, 10);
  EXPECT_EQ(findings(), (Names{"offset_rewind app 100", "records_skipped app 30"}));
}

TEST_F(Traffic, OnlyAFailedCommitProvesRedelivery) {
  join();
  fetch(0, 100);
  commit(10);
  member = "m2";
  client_id = "next";
  join();
  fetch(10, 90);
  EXPECT_EQ(findings(), Names{"refetched_after_rebalance next 90"});
  member = "m1";
  commit(30, ErrorCode::unknown_member_id);
  EXPECT_EQ(findings(), (Names{"redelivered_after_rebalance next 20", "refetched_after_rebalance next 70"}));
  EXPECT_EQ(report().impact.records_redelivered, 20);
  EXPECT_TRUE(application_failures(report(), report().impact, {}, now).empty());
}

TEST_F(Traffic, AMemberThatKeepsItsPartitionRepeatsNothing) {
  join();
  fetch(0, 100);
  commit(100, ErrorCode::rebalance_in_progress);
  join();
  fetch(100, 10);
  EXPECT_EQ(findings(), Names{});
}

TEST_F(Traffic, AClientIdInTwoGroupsIsNotJudged) {
  join();
  fetch(0, 100);
  commit(100, ErrorCode::rebalance_in_progress);
  join();
  group = "other";
  join();
  fetch(0, 100);
  EXPECT_EQ(findings(), Names{});
  EXPECT_EQ(report().impact.notes.size(), 1U);
}

TEST_F(Traffic, JavaSaysThatItsPollIntervalExpired) {
  join();
  fetch(0, 10);
  now += 20s;
  leave("the consumer unsubscribed from all topics");
  join();
  EXPECT_EQ(findings(), Names{});
  leave("consumer poll timeout has expired.");
  EXPECT_EQ(findings(), Names{"poll_interval_exceeded app 1"});
}

TEST_F(Traffic, AStalledMemberThatLeavesAndReturnsExceededItsPollInterval) {
  metadata();
  const auto leave_and_return = [&](bool closes) {
    consumer_heartbeat(-1);
    if (closes) reconnect();
    consumer_heartbeat(0);
  };
  consumer_heartbeat(0);
  fetch(0, 10);
  now += 11s;
  leave_and_return(true);
  now += 11s;
  commit(5);
  leave_and_return(false);
  now += 3s;
  leave_and_return(false);
  EXPECT_EQ(findings(), Names{});
  now += 11s;
  leave_and_return(false);
  EXPECT_EQ(findings(), Names{"poll_interval_exceeded app 1"});
}

TEST_F(Traffic, ASessionExpiresThroughTheClusterOrThroughTheApplication) {
  join();
  const std::int32_t stuck = send(protocol::FetchRequest{}, 11);
  now += 7s;
  respond(stuck, protocol::FetchResponse{}, 11);
  heartbeat(ErrorCode::unknown_member_id);
  EXPECT_EQ(findings(), Names{});
  join();
  now += 7s;
  metadata();  // comes too late to excuse it
  heartbeat(ErrorCode::unknown_member_id);
  EXPECT_EQ(findings(), Names{"poll_interval_exceeded app 1"});
}

TEST_F(Traffic, ASessionThatExpiresWhileNoBrokerAcceptsConnectionsIsNoFinding) {
  join();
  reconnect();
  now += 20s;
  metadata();
  heartbeat(ErrorCode::unknown_member_id);
  EXPECT_EQ(findings(), Names{});
}

TEST_F(Traffic, ExpectationsDecideWhatFails) {
  acknowledge(produce("abc"), 0);
  const auto failed = [&](const ImpactBounds& bounds) {
    Impact total;
    total.records_lost = 1;  // by a workload
    merge_impact(report().impact, total);
    Names checks;
    for (const Finding& one : application_failures(report(), total, bounds, now)) checks.emplace_back(one.check);
    return checks;
  };
  ImpactBounds bounds;
  EXPECT_EQ(failed(bounds), Names{"acknowledged_records_lost"});
  bounds.lost_max = Value::fixed(4, Unit::count);
  EXPECT_EQ(failed(bounds), Names{});
  bounds.lost_max = Value::fixed(3, Unit::count);
  bounds.outage_max = bounds.latency_p99_max = Value::fixed(1'000, Unit::duration);
  EXPECT_EQ(failed(bounds), (Names{"lost_max", "outage_max", "latency_p99_max"}));
  bounds = {};
  bounds.allow_findings = {"acknowledged_records_lost"};
  bounds.forbid_findings = {"offset_rewind"};
  EXPECT_EQ(failed(bounds), Names{});
  ApplicationFinding rewind;
  rewind.kind = FindingKind::offset_rewind;
  rewind.level = FindingLevel::warning;
  EXPECT_TRUE(fails_run(rewind, bounds));
}

TEST_F(Traffic, AClientIdStaysText) {
  client_id = "a\x1b[2J\npassed\xff";
  acknowledge(produce("a"), 0);
  const std::string text = application_text(report()) + application_failures(report(), {}, {}, now).at(0).what;
  EXPECT_FALSE(text.contains('\x1b') || text.contains("\npassed")) << text;
  EXPECT_TRUE(Json::parse(application_json(report(), {}).dump()));
}

TEST_F(Traffic, MalformedFramesAreIgnored) {
  metadata();
  join();
  consumer_heartbeat(0);
  fetch(0, 3);
  commit(2);
  list_offsets(1);
  heartbeat();
  leave();
  codec = protocol::Codec::lz4;
  init_transactions();
  acknowledge(produce("abc"), 0);
  end_transaction(true);
  Random random{1};
  const auto pick = [&](std::size_t limit) {
    return static_cast<std::size_t>(random.between(0, static_cast<std::int64_t>(limit) - 1));
  };
  std::int64_t acknowledged = 0;
  for (int round = 0; round < 1'000; ++round) {
    TrafficMonitor damaged;
    for (Frame frame : frames) {
      if (pick(3) == 0) frame.bytes[pick(frame.bytes.size())] = std::array<std::uint8_t, 4>{0, 0x7f, 0x80, 0xff}.at(pick(4));
      if (pick(20) == 0) frame.bytes.resize(pick(frame.bytes.size()));
      replay(damaged, frame);
    }
    damaged.closed(connection, now);
    const Impact impact = damaged.report([&](const NamedPartition&) { return std::optional{log}; }, now).impact;
    ASSERT_LE(impact.records_lost, impact.records_acked);
    ASSERT_LE(impact.records_acked, 3);
    acknowledged += impact.records_acked;
  }
  EXPECT_GT(acknowledged, 0);
}

}  // namespace
}  // namespace squall::scenarios::traffic
