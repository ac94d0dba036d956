// Each rule of two-phase commit has a history that passes and one that fails.
#include "sim/features/transactions/nodes/transaction_monitor.h"

#include "sim/targets/sim/observers/cluster_state.h"
#include "sim/world/simulation.h"
#include "tests/harness/invariants/fixture.h"

namespace squall::scenarios {
namespace {

struct TwoPhaseCommit : InvariantTest {
  enum State : std::int8_t { empty, ongoing, prepare_commit, prepare_abort, complete_commit, complete_abort };

  TwoPhaseCommit() {
    store(empty, 0, {});
    store(ongoing, 0, {0});
  }
  void store(State state, std::int16_t epoch, const std::vector<std::int32_t>& partitions, std::int16_t version = 2) {
    value.producer_epoch = epoch;
    value.transaction_status = state;
    value.transaction_partitions.emplace().push_back({"orders", partitions});
    value.client_transaction_version = version;
    monitor.state_committed("payments", &value);
  }
  void append_commit_marker() { monitor.marker_appended(one, {"orders", 0}, {0, 1, true}, Offset{5}); }
  void expect(const std::string& text) { expect_violation("transaction_decisions_valid", text); }

  ClusterState cluster{checks, {}};
  TransactionMonitor& monitor = cluster.transactions;
  protocol::TransactionLogValue value;
};

TEST_F(TwoPhaseCommit, ACommitWithItsMarkerPasses) {
  store(prepare_commit, 1, {0});
  append_commit_marker();
  monitor.partition_committed(one, "orders", 0, Offset{5});
  store(complete_commit, 1, {});
  append_commit_marker();
  monitor.state_committed("payments", nullptr);
  expect_none();
}

using TwoPhaseCommitInsideWaiver = TwoPhaseCommit;
using TwoPhaseCommitOutsideWaiver = TwoPhaseCommit;

TEST_F(TwoPhaseCommitInsideWaiver, transaction_state_unconfirmed) {
  store(prepare_commit, 1, {0});
  monitor.write_may_have_failed("payments", {});
  store(prepare_abort, 1, {0});
  expect_none();
  EXPECT_EQ(checks.waivers().records().back().comparisons, 1U);
}

TEST_F(TwoPhaseCommitOutsideWaiver, transaction_state_unconfirmed) {
  monitor.write_may_have_failed("payments", {});
  store(prepare_commit, 1, {0});
  store(prepare_abort, 1, {0});
  expect("goes from");
}

TEST_F(TwoPhaseCommit, ARepeatedMarkerIsReportedOnlyIfItEndsALaterTransaction) {
  const auto append_marker = [&] { return monitor.marker_appended(one, {"orders", 0}, {0, 0, true}, Offset{5}); };
  const Instant opened{std::chrono::seconds{7}};
  monitor.records_appended(one, {"orders", 0}, {0, 0});
  store(prepare_commit, 0, {0}, 0);
  EXPECT_FALSE(append_marker()) << "it is the decided outcome";
  monitor.partition_committed(one, "orders", 0, Offset{5});
  store(complete_commit, 0, {}, 0);
  store(ongoing, 0, {0}, 0);
  EXPECT_FALSE(append_marker()) << "the next transaction has not written yet";
  monitor.records_appended(one, {"orders", 0}, {0, 0}, opened);
  monitor.records_appended(one, {"orders", 0}, {0, 0}, opened + std::chrono::seconds{1});
  EXPECT_EQ(append_marker().value_or(TransactionMonitor::UndecidedEnd{}).opened, opened);
  expect_none();
}

TEST_F(TwoPhaseCommit, AMarkerNeedsACommittedDecisionWithTheSameOutcome) {
  append_commit_marker();
  expect("no such decision");
  store(prepare_abort, 1, {0});
  append_commit_marker();
  expect("no such decision");
}

TEST_F(TwoPhaseCommit, ALeaderMayAbortOnlyWhatTheCoordinatorHasCompleted) {
  const auto abort_in = [&](std::int32_t index, std::int16_t epoch) {
    monitor.marker_appended(one, {"orders", index}, {0, epoch, false}, Offset{9});
  };
  abort_in(0, 0);
  expect("no such decision");
  store(prepare_commit, 1, {0});
  abort_in(0, 0);
  expect("no such decision");
  append_commit_marker();
  monitor.partition_committed(one, "orders", 0, Offset{5});
  store(complete_commit, 1, {});
  store(ongoing, 1, {0, 1});
  abort_in(0, 0);
  expect_none();
  abort_in(1, 0);
  expect("to orders/1, but no such decision");
  monitor.records_appended(one, {"orders", 0}, {0, 1});
  abort_in(0, 1);
  expect("with epoch 1 to orders/0, but no such decision");
}

TEST_F(TwoPhaseCommit, ALeaderMayNotAbortTheNextTransactionOfTheSameEpoch) {
  store(prepare_commit, 0, {0}, 0);
  monitor.marker_appended(one, {"orders", 0}, {0, 0, true}, Offset{5});
  monitor.partition_committed(one, "orders", 0, Offset{5});
  store(complete_commit, 0, {}, 0);
  store(ongoing, 0, {0}, 0);
  monitor.marker_appended(one, {"orders", 0}, {0, 1, false}, Offset{6});
  expect_none();
  monitor.records_appended(one, {"orders", 0}, {0, 0});
  monitor.marker_appended(one, {"orders", 0}, {0, 1, false}, Offset{9});
  expect("no such decision");
}

TEST_F(TwoPhaseCommit, AWriteNeedsItsPartitionInATransactionOfTheSameEpoch) {
  monitor.records_appended(one, {"orders", 0}, {0, 0});
  store(prepare_commit, 1, {0});
  monitor.records_appended(one, {"orders", 0}, {0, 0});
  expect_none();
  monitor.records_appended(one, {"orders", 1}, {0, 0});
  expect("to orders/1, but no committed state adds");
  monitor.records_appended(one, {"orders", 0}, {0, 1});
  expect("with epoch 1 to orders/0");
}

TEST_F(TwoPhaseCommit, CompletionNeedsCommittedMarkersUnlessTheTopicIsDeleted) {
  store(prepare_commit, 1, {0});
  append_commit_marker();
  monitor.partition_committed(one, "orders", 0, Offset{4});
  store(complete_commit, 1, {});
  expect("without a committed marker in orders/0");
  store(ongoing, 1, {0});
  store(prepare_abort, 2, {0});
  monitor.topic_deleted("orders");
  store(complete_abort, 2, {});
  expect_none();
}

TEST_F(TwoPhaseCommit, ADeletionInTheMetadataLogCountsWithoutABrokersReport) {
  const auto commit = [&](const protocol::MetadataRecord& record) {
    const Offset base = cluster.metadata.log().end;
    EXPECT_TRUE(cluster.metadata.commit({.base = base, .end = base + 1, .epoch = LeaderEpoch{1}}, {&record, 1}));
  };
  protocol::TopicRecord topic;
  protocol::RemoveTopicRecord removal;
  topic.name = "orders";
  topic.topic_id = removal.topic_id = Uuid{1, 1};
  commit(topic);
  store(prepare_abort, 1, {0});
  store(complete_abort, 1, {});
  expect("without a committed marker in orders/0");
  store(prepare_abort, 2, {0});
  commit(removal);
  store(complete_abort, 2, {});
  expect_none();
}

TEST_F(TwoPhaseCommit, ADeletionInZooKeeperCountsOnlyForItsTopic) {
  cluster.znodes.written(zookeeper::Zxid{1}, "/admin/delete_topics/other", {}, 0);
  store(prepare_abort, 1, {0});
  store(complete_abort, 1, {});
  expect("without a committed marker in orders/0");
  cluster.znodes.written(zookeeper::Zxid{2}, "/admin/delete_topics/orders", {}, 0);
  store(prepare_abort, 2, {0});
  store(complete_abort, 2, {});
  expect_none();
}

TEST_F(TwoPhaseCommit, AnOpenTransactionKeepsItsPartitionsStartAndId) {
  store(ongoing, 0, {1});
  expect("loses a partition");
  ++value.transaction_start_timestamp_ms;
  store(ongoing, 0, {1});
  expect("changes its start time");
  monitor.state_committed("payments", nullptr);
  expect("expires in Ongoing");
  store(ongoing, 0, {1});
  expect("begins in Ongoing");
  store(empty, 1, {});
  expect("from Ongoing to Empty");
}

TEST_F(TwoPhaseCommit, EpochsRiseByOneAndOnlyAnExhaustedIdIsReplaced) {
  store(prepare_abort, 2, {0});
  expect("with epoch 2 in PrepareAbort");
  monitor.topic_deleted("orders");
  store(complete_abort, 2, {});
  ++value.producer_id;
  store(empty, 0, {});
  expect("to producer 1 with epoch 0");
  store(ongoing, 0, {0}, 0);
  store(prepare_commit, 0, {0}, 0);
  expect_none();
}

TEST_F(TwoPhaseCommit, AfterALossOnlyADecisionWithAnOutdatedEpochNeedsNoMarker) {
  check_time = at_ms(1);
  monitor.leader_unobserved({"__transaction_state", 0}, LeaderEpoch{0});
  store(ongoing, 1, {0});
  sim::Simulation simulation{sim::SimulationOptions{.seed = 1}};
  const StoredLog files{simulation.add_node({.name = "broker-2"}).disk(), "/__transaction_state-0"};
  monitor.read_state({0, LeaderEpoch{1}, Offset{0}, LogShape{}, files});
  store(empty, 0, {});
  store(prepare_abort, 1, {0});
  store(complete_abort, 1, {});
  expect_none();
  store(prepare_abort, 2, {0});
  store(complete_abort, 2, {});
  expect("without a committed marker");
}

using MonitorInsideWaiver = TwoPhaseCommit;
using MonitorOutsideWaiver = TwoPhaseCommit;

TEST_F(MonitorInsideWaiver, transaction_log_unobserved) {
  monitor.leader_unobserved({"__transaction_state", 0}, LeaderEpoch{0});
  append_commit_marker();
  monitor.records_appended(one, {"orders", 1}, {0, 0});
  EXPECT_EQ(checks.counts(transaction_decisions_valid_check).waived, 2U);
}

TEST_F(MonitorOutsideWaiver, transaction_log_unobserved) {
  for (const std::int32_t index : {0, 1}) monitor.leader_unobserved({"__transaction_state", index}, LeaderEpoch{0});
  sim::Simulation simulation{sim::SimulationOptions{.seed = 1}};
  const StoredLog files{simulation.add_node({.name = "broker-2"}).disk(), "/__transaction_state-0"};
  monitor.read_state({0, LeaderEpoch{1}, Offset{0}, LogShape{}, files});
  append_commit_marker();
  expect("no such decision");
}

}  // namespace
}  // namespace squall::scenarios
