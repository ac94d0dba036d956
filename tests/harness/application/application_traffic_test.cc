// Findings about processes that are killed, paused and replicated, each beside a correct program with similar traffic.
#include "core/protocol/messages/offset_fetch.h"
#include "tests/harness/application/traffic.h"

namespace squall::scenarios::traffic {
namespace {

using namespace std::chrono_literals;

class ReplicaTraffic : public Traffic {
 protected:
  ReplicaTraffic() { source = {"billing", "billing-1", 1}; }

  void pass(Duration time, bool is_healthy = true) {
    for (const Instant end = now + time; now < end;) monitor.sample(is_healthy, now += 100ms);
  }
  void fault() {
    pass(1s, false);
    pass(200ms);
  }
  void change(ProcessChange what) { monitor.process_changed(source, what, now); }
  void restart() {
    change(ProcessChange::killed);
    ++source.incarnation;
    ++connection;
    member += "'";
    change(ProcessChange::started);
  }
  void grow(std::int64_t end) { monitor.reads().log_grew({"t", 0}, end, now); }
  void consume_ten() {
    join();
    grow(10);
    fetch(0, 10);
    commit(10);
  }
  void join_without_offset(std::int64_t reset_to, bool is_latest) {
    join();
    protocol::OffsetFetchRequest request;
    request.group_id = group;
    protocol::OffsetFetchResponse response;
    response.topics.emplace_back("t").partitions.emplace_back().committed_offset = -1;
    call(request, response, 5);
    list_offsets(reset_to, is_latest);
    fetch(reset_to, 5);
  }
  void reject_writes(int seconds, ErrorCode error, bool is_healthy = true) {
    for (int second = 0; second < seconds; ++second) {
      pass(1s, is_healthy);
      acknowledge(produce("a"), -1, error);
    }
  }
  [[nodiscard]] Names errors() const {
    Names names;
    for (const Finding& one : application_failures(report(), {}, {}, now)) names.emplace_back(one.check);
    return names;
  }
};

TEST_F(ReplicaTraffic, AProducerIsStuckOnlyIfItKeepsFailingInAHealthyCluster) {
  reject_writes(100, ErrorCode::out_of_order_sequence_number, false);
  reject_writes(9, ErrorCode::out_of_order_sequence_number);
  EXPECT_EQ(errors(), Names{});
  reject_writes(3, ErrorCode::out_of_order_sequence_number);
  EXPECT_EQ(errors(), Names{"no_progress"});
  EXPECT_FALSE(monitor.progress(now).is_stalled || monitor.progress(now).is_caught_up);
  reject_writes(60, ErrorCode::out_of_order_sequence_number);
  EXPECT_TRUE(monitor.progress(now).is_stalled);
  client_id = "a new producer";
  acknowledge(produce("a"), 0);
  store("a", 0);
  EXPECT_EQ(findings(), Names{});
  reject_writes(20, ErrorCode::message_too_large);
  EXPECT_EQ(errors(), Names{});
}

TEST_F(ReplicaTraffic, AConsumerThatKeepsFailingIsStuckAndHasLagAndAnOutage) {
  source = {};
  consume_ten();
  grow(25);
  for (int round = 0; round < 120; ++round) {
    for (int repeat = 0; repeat < 4; ++repeat) fetch(10, 0, ErrorCode::fenced_leader_epoch);
    pass(100ms);
  }
  reconnect();
  EXPECT_EQ(findings(), (Names{"no_progress app 1", "request_loop app 300"}));
  const Impact impact = report().impact;
  EXPECT_EQ(impact.lag.records, 15);
  EXPECT_EQ(impact.lag.time, 12960ms);
  EXPECT_EQ(impact.read_outage, 12959ms);
  ImpactBounds bounds;
  bounds.lag_max = Value::fixed(14, Unit::count);
  EXPECT_EQ(application_failures(report(), impact, bounds, now).back().check, "lag_max");
  fetch(10, 15);
  EXPECT_EQ(errors(), Names{});
}

TEST_F(ReplicaTraffic, ASilentGroupIsStuckOnlyWhileRecordsWait) {
  consume_ten();
  pass(200s);
  EXPECT_TRUE(monitor.progress(now).is_caught_up);
  grow(12);
  pass(200s, false);
  pass(70s);
  EXPECT_EQ(monitor.progress(now).waits_for, "group \"g\" has not read 2 records of t/0");
  EXPECT_EQ(errors(), Names{});
  pass(2s);
  EXPECT_EQ(errors(), Names{"no_progress"});
  EXPECT_TRUE(monitor.progress(now).is_stalled);
}

TEST_F(ReplicaTraffic, AConsumerThatWaitsForAnOpenTransactionIsNotStuck) {
  consume_ten();
  grow(12);
  for (int second = 0; second < 200; ++second) {
    fetch(10, 0);
    pass(1s);
  }
  EXPECT_EQ(errors(), Names{});
  EXPECT_FALSE(monitor.progress(now).is_caught_up);
}

TEST_F(ReplicaTraffic, AMemberMayLeaveByChoiceButNotAfterAnError) {
  consume_ten();
  fault();
  heartbeat(ErrorCode::rebalance_in_progress);
  leave();
  grow(12);
  pass(200s);
  EXPECT_TRUE(monitor.progress(now).is_caught_up);
  EXPECT_EQ(errors(), Names{});
  join();
  pass(1s);
  EXPECT_EQ(errors(), Names{});
  heartbeat(ErrorCode::unknown_member_id);
  leave();
  pass(80s);
  EXPECT_EQ(errors(), Names{"no_progress"});
}

TEST_F(ReplicaTraffic, AStoppedConnectTaskMayWaitForItsReassignment) {
  client_id = "connector-consumer-ledger-0";
  consume_ten();
  fault();
  heartbeat(ErrorCode::unknown_member_id);
  leave();
  grow(12);
  pass(360s);
  EXPECT_FALSE(monitor.progress(now).is_caught_up);
  EXPECT_EQ(errors(), Names{});
  pass(20s);
  EXPECT_EQ(errors(), Names{"no_progress"});
}

TEST_F(ReplicaTraffic, RecordsThatAKilledProcessFetchedMustBeFetchedAgain) {
  consume_ten();
  grow(20);
  fetch(10, 10);
  restart();
  join();
  pass(40s);
  EXPECT_EQ(monitor.progress(now).waits_for, "group \"g\" has not read 10 records of t/0");
  fetch(10, 10);
  pass(29s);
  EXPECT_EQ(monitor.progress(now).waits_for, "group \"g\" has not committed 10 records of t/0");
  pass(2s);
  EXPECT_TRUE(monitor.progress(now).is_caught_up);
  EXPECT_EQ(errors(), Names{});
}

TEST_F(ReplicaTraffic, FetchingTheSameRecordsForEverIsNoProgress) {
  consume_ten();
  grow(20);
  for (int second = 0; second < 80; ++second) {
    fetch(10, 10);
    fetch(20, 0);
    pass(1s);
    ASSERT_FALSE(monitor.progress(now).is_caught_up);
  }
  EXPECT_EQ(errors(), Names{"no_progress"});
}

TEST_F(ReplicaTraffic, AConsumerThatHangsWithPrefetchedRecordsIsStuckOnceItLeaves) {
  consume_ten();
  grow(100);
  fetch(10, 90);
  pass(35s);
  EXPECT_FALSE(monitor.progress(now).is_caught_up);
  pass(200s);
  EXPECT_TRUE(monitor.progress(now).is_caught_up);  // it polls, and commits rarely
  EXPECT_EQ(errors(), Names{});
  leave();
  pass(80s);
  EXPECT_EQ(errors(), Names{"no_progress"});
}

TEST_F(ReplicaTraffic, APartitionMayLackAnOwnerUntilTheNextMetadataRefresh) {
  consume_ten();
  grow(12);
  join(false);
  pass(300s);
  EXPECT_FALSE(monitor.progress(now).is_caught_up);
  join();
  pass(5s);
  EXPECT_EQ(findings(), Names{});
  pass(70s);
  EXPECT_EQ(errors(), Names{"no_progress"});
}

TEST_F(ReplicaTraffic, FastRetriesAreAStormOnlyIfTheyMultiply) {
  consume_ten();
  for (int attempt = 0; attempt < 5'000; ++attempt) fetch(10, 0, ErrorCode::fenced_leader_epoch);
  EXPECT_FALSE(monitor.reads().has_storm());
  for (int request = 0; request < 100; ++request) send(protocol::MetadataRequest{}, 12);
  ++connection;
  fetch(10, 0, ErrorCode::fenced_leader_epoch);
  EXPECT_TRUE(monitor.reads().has_storm());
  EXPECT_EQ(errors(), Names{"no_progress"});
}

TEST_F(ReplicaTraffic, AnEndlessProducerCatchesUp) {
  int seconds = 0;
  for (; seconds < 100 && (seconds == 0 || !monitor.progress(now).is_caught_up); ++seconds) {
    acknowledge(produce("a"), seconds);
    pass(1s);
  }
  EXPECT_EQ(seconds, 16);
}

TEST_F(ReplicaTraffic, ARestartWithoutACommittedOffsetSkipsToTheLatest) {
  join_without_offset(3, true);
  restart();
  join_without_offset(20, true);
  EXPECT_EQ(errors(), Names{});  // it may want only new records
  commit(25);
  EXPECT_EQ(findings(), (Names{"records_skipped app 12", "records_skipped app 3"}));
  EXPECT_EQ(errors(), Names{"records_skipped"});
  EXPECT_EQ(report().findings.at(0).source, source);
  EXPECT_EQ(report().impact.records_skipped, 12);
  EXPECT_EQ(report().profiles.at(0).groups.at("g").reset_policy, "latest");
  fetch(8, 17);  // it seeks back
  EXPECT_EQ(errors(), Names{});
}

TEST_F(ReplicaTraffic, OnlyAResetToTheEndIsTheApplicationsFault) {
  fetch(10, 0, ErrorCode::offset_out_of_range);
  list_offsets(40);
  fetch(40, 0, ErrorCode::offset_out_of_range);
  EXPECT_EQ(errors(), Names{});
  EXPECT_EQ(report().impact.records_expired, 30);
  list_offsets(90, true);
  fetch(90, 0);
  EXPECT_EQ(errors(), Names{"records_skipped"});
}

TEST_F(ReplicaTraffic, ASuccessorShowsThatACommitWasTooHigh) {
  consume_ten();
  restart();
  join();
  fetch(10, 1);
  commit(12);
  EXPECT_EQ(errors(), Names{});
  restart();
  join();
  fetch(12, 1);
  EXPECT_EQ(errors(), Names{"commit_past_fetched"});
}

TEST_F(ReplicaTraffic, CommitsThatAreAlwaysOneTooLowAreAWarning) {
  join();
  for (const std::int64_t offset : {0, 2, 4}) {
    fetch(offset, 2);
    commit(offset + 1);
  }
  EXPECT_EQ(findings(), Names{"commit_off_by_one app 1"});
  commit(6);
  EXPECT_EQ(findings(), Names{});
}

TEST_F(ReplicaTraffic, ALossNamesASequenceNumberThatWasUsedTwice) {
  is_idempotent = true;
  acknowledge(produce("a"), 0);
  acknowledge(produce("b"), 0);
  store("a", 0);
  ASSERT_EQ(errors(), Names{"acknowledged_records_lost"});
  EXPECT_TRUE(cause_of(report().findings.front()).contains("sequence number"));
}

TEST_F(ReplicaTraffic, AnOvertakenFirstBatchIsLostSilentlyUnlessItIsRetried) {
  is_idempotent = true;
  const std::int32_t first = produce("a");
  sequence = 1;
  const std::int32_t second = produce("b");
  acknowledge(first, -1, ErrorCode::not_leader_or_follower);
  acknowledge(second, 1);
  store("ab", 0);
  EXPECT_EQ(findings(), Names{});
  log = {};
  store("Xb", 0);
  EXPECT_EQ(errors(), Names{"sequence_skipped"});
  sequence = 0;
  acknowledge(produce("a"), -1, ErrorCode::out_of_order_sequence_number);
  EXPECT_EQ(errors(), Names{});
}

TEST_F(ReplicaTraffic, DuplicatesAndReorderingDoNotFailAnApplication) {
  acknowledge(produce("a"), -1, ErrorCode::not_leader_or_follower);
  acknowledge(produce("b"), 0);
  acknowledge(produce("a"), 1);
  acknowledge(produce("c"), -1, ErrorCode::request_timed_out);
  acknowledge(produce("d"), 3);
  acknowledge(produce("c"), 4);
  restart();
  acknowledge(produce("d"), 5);
  store("bacdcd", 0);
  EXPECT_EQ(findings(), (Names{"retry_duplicates app 1", "reordered_by_retry app 1", "records_resent app 1"}));
  EXPECT_EQ(report().impact.records_duplicated, 2);
  EXPECT_EQ(errors(), Names{});
  acknowledge(produce("ee"), 6);
  store("ee", 6);
  EXPECT_EQ(report().impact.records_duplicated, 1);
  EXPECT_EQ(report().impact.records_ambiguous, 2);
}

TEST_F(ReplicaTraffic, AWriteIsAbandonedByAnExitButNotByACrash) {
  produce("a");
  restart();
  produce("bc");
  change(ProcessChange::completed);
  EXPECT_EQ(findings(), Names{"writes_abandoned app 2"});
}

TEST_F(ReplicaTraffic, ACrashDoesNotExcuseAWriteThatWasGivenUpLongBefore) {
  acknowledge(produce("a"), -1, ErrorCode::not_enough_replicas);
  pass(1s);
  acknowledge(produce("bc"), -1, ErrorCode::not_enough_replicas);
  pass(9500ms);
  acknowledge(produce("d"), 0);
  store("d", 0);
  restart();
  EXPECT_EQ(findings(), Names{"writes_abandoned app 1"});
}

TEST_F(ReplicaTraffic, AfterAFaultATransactionIsLeftOpenOnlyByALateSuccessor) {
  const auto exit_in_an_outage = [this](Duration until_successor) {
    acknowledge(produce("a"), 0);
    produce("b");  // gets no response
    pass(20s, false);
    restart();
    pass(until_successor);
    init_transactions();
    return std::ranges::count(findings(), "transaction_left_open app 1");
  };
  store("a", 0);
  init_transactions();
  EXPECT_EQ(exit_in_an_outage(4s), 0);
  EXPECT_EQ(exit_in_an_outage(6s), 1);
}

TEST_F(ReplicaTraffic, ALossWithAcksAllIsPermittedOnlyAfterADestructiveFault) {
  acks = -1;
  acknowledge(produce("a"), 0);
  EXPECT_EQ(errors(), Names{"acknowledged_records_lost"});
  log.storage_fault = LossCause::disk_wipe;
  EXPECT_EQ(errors(), Names{});
}

TEST_F(ReplicaTraffic, APauseOrAFaultExcusesTimeouts) {
  join();
  init_transactions();
  acknowledge(produce("a"), 0);
  change(ProcessChange::paused);
  now += 20s;
  change(ProcessChange::resumed);
  end_transaction(false);
  leave("consumer poll timeout has expired.");
  EXPECT_EQ(findings(), Names{});
  fault();
  for (const bool is_error : {false, true}) {
    join();
    pass(40s);
    leave("consumer poll timeout has expired.");
    EXPECT_EQ(errors(), is_error ? Names{"poll_interval_exceeded"} : Names{});
  }
}

TEST_F(ReplicaTraffic, ACommitOutsideTheTransactionFailsOnlyIfItLosesOutput) {
  output = "out";
  store("ab", 0);
  for (const std::int64_t offset : {0, 1}) {
    join();
    init_transactions();
    fetch(offset, 1);
    acknowledge(produce(offset == 0 ? "a" : "b"), offset);
    if (offset == 0) end_transaction(true);
    commit(offset + 1);
    restart();
    EXPECT_EQ(findings().at(0), "commit_outside_transaction app 1");
    EXPECT_EQ(errors().size(), static_cast<std::size_t>(offset));
  }
}

TEST_F(ReplicaTraffic, AnAbortedRecordIsAnErrorUnlessItIsCommittedLater) {
  transactional_id = "upstream";
  fetch(0, 1);
  store("x", 0);
  store("-", 1);
  log.batches.back().kind = LoggedBatch::Kind::commit;
  EXPECT_EQ(findings(), Names{});
  log.batches.back().kind = LoggedBatch::Kind::abort;
  EXPECT_EQ(errors(), Names{"aborted_records_read"});
  store("x", 2);
  EXPECT_EQ(errors(), Names{});
}

TEST_F(ReplicaTraffic, ReplicasFenceEachOtherButRestartsDoNot) {
  for (int round = 0; round < 8; ++round) {
    init_transactions();
    restart();
  }
  EXPECT_EQ(errors(), Names{});
  for (int round = 0; round < 6; ++round) {
    source.replica = round % 2 == 0 ? "billing-1" : "billing-2";
    ++connection;
    init_transactions();
  }
  EXPECT_EQ(errors(), Names{"fencing_loop"});
}

TEST_F(ReplicaTraffic, RebalancesAreALoopOnlyWithoutFaults) {
  for (int round = 0; round < 20; ++round) {
    join();
    fault();
  }
  EXPECT_EQ(findings(), Names{});
  for (int round = 0; round < 10; ++round) join();
  EXPECT_EQ(findings(), Names{"rebalance_loop app 10"});
}

TEST_F(ReplicaTraffic, TheProfileAndTheLogsDescribeTheRequests) {
  consume_ten();
  heartbeat();
  commit(9, ErrorCode::not_coordinator);
  commit(9, ErrorCode::not_coordinator);
  const ApplicationReport all = report();
  const TrafficProfile& profile = all.profiles.at(0);
  EXPECT_EQ(profile.topics_read.at("t").records, 10);
  EXPECT_EQ(profile.groups.at("g").session_timeout, 6s);
  EXPECT_EQ(profile.apis.at("OffsetCommit").requests, 3);
  Names lines;
  for (const LoggedRequest& one : all.requests.entries)
    lines.push_back(fmt::format("{} {} {}:{}", one.count, one.api, one.detail, one.error));
  EXPECT_EQ(lines, (Names{"1 JoinGroup joins g:", "1 SyncGroup t/0:", "1 Fetch t/0 offsets 0-9:",
                          "1 OffsetCommit t/0 offset 10:", "2 OffsetCommit t/0 offset 9:NOT_COORDINATOR"}));
  EXPECT_EQ(monitor.offset_events().size(), 2U);
}

TEST(RequestRecorder, AFullLogKeepsTheRequestsAroundAFault) {
  RequestRecorder recorder;
  for (int second = 0; second < 9'000; ++second) {
    const Instant at{second * 1s};
    if (second == 2'000) recorder.mark(at);
    recorder.add(1, {.sent = at, .ended = at, .detail = std::to_string(second)});
  }
  const RequestLog log = recorder.log();
  EXPECT_LE(log.entries.size(), RequestLog::entries_max);
  EXPECT_EQ(std::ssize(log.entries) + log.dropped, 9'000);
  for (const char* kept : {"1900", "2100", "8999"}) EXPECT_EQ(std::ranges::count(log.entries, kept, &LoggedRequest::detail), 1);
}

}  // namespace
}  // namespace squall::scenarios::traffic
