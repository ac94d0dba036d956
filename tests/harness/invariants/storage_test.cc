#include "broker/zookeeper/store/log_records.h"
#include "core/protocol/record_batch.h"
#include "sim/features/storage/nodes/flush_timer_monitor.h"
#include "sim/features/storage/nodes/producer_state_rules.h"
#include "sim/features/storage/nodes/retention_rules.h"
#include "sim/features/storage/nodes/storage_claims.h"
#include "sim/features/storage/nodes/storage_waivers.h"
#include "sim/features/zookeeper/nodes/zab_observer.h"
#include "sim/targets/sim/observers/cluster_state.h"
#include "sim/world/simulation.h"
#include "tests/harness/invariants/fixture.h"

namespace squall::scenarios {
namespace {

class StorageInvariants : public InvariantTest {
 protected:
  static constexpr std::string_view segment = "/data/orders-0/00000000000000000000.log";

  StorageInvariants() { disk.names().make_durable_path("/data/orders-0"); }

  // Appends to the file, without a sync.
  sim::FileImage& append(std::string_view path, ByteView bytes) {
    sim::FileImage& file = (*disk.names().create_file(path))->image;
    file.write(bytes, file.size(), Instant{});
    return file;
  }
  // A batch header for one record.
  sim::FileImage& append_batch(std::int64_t offset, std::string_view path = segment) {
    ByteBuffer header(protocol::batch_header_bytes);
    store_be(header.data(), offset);
    store_be(header.data() + 8, static_cast<std::int32_t>(protocol::batch_header_bytes - protocol::batch_overhead_bytes));
    header[16] = protocol::current_magic;
    return append(path, header);
  }
  static void sync(sim::FileImage& file) { file.commit(file.mark()); }
  void sync_names() { disk.names().commit(disk.names().mark()); }

  sim::Simulation simulation{sim::SimulationOptions{.seed = 1}};
  sim::Node& machine = simulation.add_node({.name = "node-1"});
  sim::Disk& disk = machine.disk();
  StoredLog log{disk, "/data/orders-0"};
  StorageClaims claims{checks, "node-1"};
};

TEST_F(StorageInvariants, FailedSyncLosesBytesUntilTheyAreWrittenAgain) {
  sync(append("/file", as_bytes("aa")));
  sim::FileImage& file = append("/file", as_bytes("bb"));
  file.touch(0, 4);
  file.lose(file.mark());
  sync(append("/file", as_bytes("cc")));
  EXPECT_EQ(file.durable_size(), 2U);
  file.write(as_bytes("aabbcc"), 0, Instant{});
  EXPECT_EQ(file.durable_size(), 2U) << "the rewrite puts no durable byte at risk, and secures none before its sync";
  sync(file);
  EXPECT_EQ(file.durable_size(), 6U);
}

TEST_F(StorageInvariants, CompactedLogIsReadFromCommittedSwapFiles) {
  append_batch(1, "/data/orders-0/00000000000000000000.log.swap");
  append_batch(2, "/data/orders-0/00000000000000000002.log");
  append_batch(3, "/data/orders-0/00000000000000000002.log.cleaned");
  append_batch(5, "/data/orders-0/00000000000000000004.log.swap");
  append_batch(6, "/data/orders-0/00000000000000000006.log");
  log.allow_gaps();
  EXPECT_EQ(log.load(Offset{0}, Offset{7}).end, Offset{7});
  for (const std::int64_t offset : {1, 2, 5, 6}) EXPECT_TRUE(log.has_batch_at(Offset{offset})) << offset;
  EXPECT_FALSE(log.has_batch_at(Offset{3})) << "that swap is not committed";
}

TEST_F(StorageInvariants, RecoveryPointNeedsDurableBytesAndADurableName) {
  sync(append_batch(0));
  EXPECT_EQ(log.load(Offset{0}, Offset{1}).end, Offset{1});
  claims.flushed(log, Offset{1}, "its recovery point");
  expect_violation("durability_claims_true", "durable up to 0");
  sync_names();
  claims.flushed(log, Offset{1}, "its recovery point");
  expect_none();
  append_batch(1);
  EXPECT_EQ(log.extend(Offset{2}).size(), 1U);
  claims.flushed(log, Offset{2}, "its recovery point");
  expect_violation("durability_claims_true", "durable up to 1, but its recovery point requires 2");
}

TEST_F(StorageInvariants, CleanedSegmentOfARepairedLogIsDurableOnceItIsSynced) {
  append_batch(0);
  append_batch(1);
  append("/data/orders-0/00000000000000000002.log", {});
  log.allow_gaps();
  log.expect_copies();
  EXPECT_EQ(log.load(Offset{0}, Offset{3}).end, Offset{2});
  ASSERT_TRUE(disk.names().remove(segment).has_value());
  sim::FileImage& cleaned = append_batch(1);
  sync_names();
  claims.flushed(log, Offset{2}, "its recovery point");
  expect_violation("durability_claims_true", "durable up to 0");
  sync(cleaned);
  claims.flushed(log, Offset{2}, "its recovery point");
  expect_none();
}

TEST_F(StorageInvariants, DamageWithoutACorruptingFaultIsAViolation) {
  claims.reported_damage("orders-0", "end-missing");
  expect_violation("durability_claims_true", "reports damage to orders-0 (end-missing)");
}

TEST_F(StorageInvariants, DivergedCopiesExplainOnlyTheirOwnMissingEnd) {
  claims.reported_diverged_copies("orders-0", 2, Offset{7});
  claims.reported_damage("orders-0", "end-missing", Offset{7});
  expect_none();
  claims.reported_damage("orders-0", "end-missing", Offset{9});
  expect_violation("durability_claims_true", "reports damage to orders-0 (end-missing)");
}

TEST_F(StorageInvariants, LossOfUnknownExtentNeedsAWipedOrOfflineDirectory) {
  claims.reported_unknown_loss("orders-0", true);
  claims.reported_unknown_loss("orders-0", false);
  claims.reported_damage("orders-0", "directory-missing", Offset{7});
  expect_none();
  claims.reported_unknown_loss("orders-1", false);
  expect_violation("durability_claims_true", "reports a loss of unknown extent in orders-1");
}

TEST_F(StorageInvariants, DivergedCopiesOfALogInOneDirectoryAreAViolation) {
  claims.reported_diverged_copies("orders-0", 1, Offset{7});
  expect_violation("durability_claims_true", "reports diverged copies of orders-0, but has 1");
}

TEST_F(StorageInvariants, DeletedRecordsNeedNotBeDurable) {
  append_batch(0);
  EXPECT_EQ(log.load(Offset{0}, Offset{1}).end, Offset{1});
  log.start_at(Offset{1});
  claims.flushed(log, Offset{1}, "its recovery point");
  expect_none();
}

TEST_F(StorageInvariants, EpochIsDurableBeforeItsFirstRecord) {
  sync(append("/data/orders-0/leader-epoch-checkpoint", as_bytes("0\n1\n3 0\n")));
  claims.epoch_written(log, LeaderEpoch{3});
  expect_violation("durability_claims_true", "a record of epoch 3");
  sync_names();
  claims.epoch_written(log, LeaderEpoch{3});
  expect_none();
}

TEST_F(StorageInvariants, TruncationLowersTheCheckpointedRecoveryPoint) {
  append("/data/recovery-point-offset-checkpoint", as_bytes("0\n1\norders 0 10\n"));
  claims.truncated(log, Offset{10});
  expect_none();
  claims.truncated(log, Offset{9});
  expect_violation("durability_claims_true", "still has the recovery point 10");
}

TEST_F(StorageInvariants, TruncationLowersTheCheckpointedLogStart) {
  append("/data/log-start-offset-checkpoint", as_bytes("0\n1\norders 0 10\n"));
  claims.truncated(log, Offset{10});
  expect_none();
  claims.truncated(log, Offset{9});
  expect_violation("durability_claims_true", "still has the log start 10");
}

TEST_F(StorageInvariants, TruncationIsDurable) {
  append_batch(0);
  sim::FileImage& file = append_batch(1);
  sync(file);
  EXPECT_EQ(log.load(Offset{0}, Offset{2}).end, Offset{2});
  file.truncate(protocol::batch_header_bytes, Instant{});
  claims.truncated(log, Offset{1});
  expect_violation("durability_claims_true", "a power cut could undo that");
  sync(file);
  claims.truncated(log, Offset{1});
  expect_none();
}

TEST_F(StorageInvariants, RecoveryRemovesATornEndDurably) {
  sim::FileImage& file = append_batch(0);
  sync(file);
  file.truncate(0, Instant{});
  claims.recovered(disk, "/data/orders-0", true);
  expect_violation("durability_claims_true", "removed the torn end");
  sync(file);
  claims.recovered(disk, "/data/orders-0", true);
  expect_none();
}

TEST_F(StorageInvariants, RecoverySyncsTheTruncationOfAnEarlierProcess) {
  sim::FileImage& file = append_batch(0);
  sync(file);
  file.truncate(0, Instant{});
  ++disk.names().find(segment)->rewrites;
  claims.starts_using(disk, "/data/orders-0");
  expect_violation("durability_claims_true", "could still change its last segment");
  sync(file);
  claims.starts_using(disk, "/data/orders-0");
  expect_none();
}

TEST_F(StorageInvariants, FlushTimerBoundsTheUnflushedTime) {
  Instant now{};
  InvariantScope scope;
  scope.is_overdue = [&now](Instant start, Duration delay) { return now - start > delay; };
  FlushTimerMonitor timer{checks, scope, 100};
  const auto append_at = [&](std::int64_t ms, std::int64_t flush_ms, std::int64_t flushed, std::int64_t end) {
    now = at_ms(ms);
    timer.appended({"node-1", "orders-0", flush_ms, Offset{flushed}, Offset{end}, now});
  };
  append_at(0, 100, 0, 1);
  append_at(200, 100, 1, 2);
  append_at(300, 100, 1, 3);
  expect_none();
  append_at(301, 100, 1, 4);
  expect_violation("durability_claims_true", "has not flushed orders-0 up to 2 after 101 ms");
  timer.truncated();
  append_at(500, 100, 1, 2);
  append_at(900, 50, 1, 3);  // the timer of the old setting may still run
  expect_none();
}

TEST_F(StorageInvariants, RetentionDeletesOnlyCommittedRecordsBeyondALimit) {
  append_batch(0);  // with timestamp 0
  append("/data/orders-0/00000000000000000001.log", ByteBuffer(100));
  EXPECT_EQ(log.load(Offset{0}, Offset{1}).end, Offset{1});
  const auto expire = [&](std::int64_t retention_ms, std::int64_t retention_bytes, std::int64_t high_watermark) {
    squall::log::LogConfig config;
    config.retention_ms = retention_ms;
    config.retention_bytes = retention_bytes;
    check_expiry({checks, isr_has_committed_check}, log, config,
                 {"node-1", Offset{0}, Offset{1}, Offset{high_watermark}, 1'000});
  };
  expire(999, -1, 1);
  expire(-1, 100, 1);
  expect_none();
  expire(1'000, 101, 1);
  expect_violation("isr_has_committed", "retention.ms=1000 and retention.bytes=101 keep");
  expire(999, -1, 0);
  expect_violation("isr_has_committed", "its high watermark is 0");
}

struct StorageInsideWaiver : StorageInvariants {
  // Deletes a record of age 1000 ms, after retention.ms has changed to 2000.
  void expire_after_change(std::int64_t earlier_ms) {
    append_batch(0);
    log.load(Offset{0}, Offset{1});
    squall::log::LogConfig config;
    RetentionWatch watch;
    for (const std::int64_t retention_ms : {earlier_ms, std::int64_t{2'000}}) {
      config.retention_ms = retention_ms;
      watch.update(checks, log_subject("orders-0"), config, Offset{1});
    }
    check_expiry({checks, isr_has_committed_check}, log, config, {"node-1", Offset{0}, Offset{1}, Offset{1}, 1'000});
  }
  void leave_offset_five_corrupt(Offset cleaned_end) {
    waive_repair_if_compacted(checks, one, {.log = "orders-0", .batch_start = Offset{5}}, cleaned_end);
    Check{checks, recovers_check}.fail("not_repaired", log_subject("orders-0", one), "it is still corrupt");
  }
};
using StorageOutsideWaiver = StorageInsideWaiver;

TEST_F(StorageInsideWaiver, peers_compacted) {
  leave_offset_five_corrupt(Offset{6});
  EXPECT_EQ(checks.counts(recovers_check).anomalies, 1U);
}

TEST_F(StorageOutsideWaiver, peers_compacted) {
  leave_offset_five_corrupt(Offset{5});
  expect_violation("recovers", "still corrupt");
}

TEST_F(StorageInsideWaiver, retention_raised) {
  expire_after_change(500);
  EXPECT_EQ(checks.counts(isr_has_committed_check).anomalies, 1U);
}

TEST_F(StorageOutsideWaiver, retention_raised) {
  expire_after_change(-1);
  expect_violation("isr_has_committed", "retention.ms=2000");
  expire_after_change(500);
  expect_none();
  expire_after_change(2'000);  // a second deletion
  expect_violation("isr_has_committed", "retention.ms=2000");
}

TEST_F(StorageInsideWaiver, read_error) {
  claims.read_failed("orders-0", Offset{3}, Offset{5});
  claims.reported_damage("orders-0", "corrupt-batch", Offset{5}, Offset{3});
  EXPECT_EQ(checks.counts(durability_claims_true_check).waived, 1U);
}

TEST_F(StorageOutsideWaiver, read_error) {
  claims.read_failed("orders-0", Offset{3}, Offset{5});
  claims.reported_damage("orders-0", "corrupt-batch", Offset{7}, Offset{5});
  expect_violation("durability_claims_true", "reports damage");
  claims.repaired("orders-0");
  claims.reported_damage("orders-0", "corrupt-batch", Offset{5}, Offset{3});
  expect_violation("durability_claims_true", "reports damage");
}

TEST_F(StorageInsideWaiver, outdated_copy) {
  claims.may_copy_again("orders-0");
  claims.reported_damage("orders-0", "outdated", Offset{5}, Offset{0});
  claims.reported_unknown_loss("orders-0", false);
  EXPECT_EQ(checks.counts(durability_claims_true_check).waived, 2U);
}

TEST_F(StorageOutsideWaiver, outdated_copy) {
  claims.may_copy_again("orders-0");
  claims.reported_damage("orders-0", "corrupt-batch", Offset{5}, Offset{0});
  expect_violation("durability_claims_true", "reports damage");
  claims.reported_damage("orders-1", "outdated", Offset{5}, Offset{0});
  expect_violation("durability_claims_true", "reports damage");
  claims.repaired("orders-0");
  claims.reported_damage("orders-0", "outdated", Offset{5}, Offset{0});
  expect_violation("durability_claims_true", "reports damage");
}

TEST_F(StorageInvariants, FileIsDurableBeforeItIsRenamed) {
  sim::FileImage& file = append("/data/state.tmp", as_bytes("new"));
  claims.renaming(disk, "/data/state.tmp", "/data/state");
  expect_violation("durability_claims_true", "before its content was durable");
  sync(file);
  claims.renaming(disk, "/data/state.tmp", "/data/state");
  expect_none();
}

TEST_F(StorageInvariants, CleanShutdownMarkerNeedsDurableLogs) {
  sim::FileImage& file = append_batch(0);
  sync_names();
  claims.stopped(disk, "/data");
  expect_none();
  append("/data/.kafka_cleanshutdown", as_bytes("{}"));
  claims.stopped(disk, "/data");
  expect_violation("durability_claims_true", "wrote a clean-shutdown marker");
  sync(file);
  claims.stopped(disk, "/data");
  expect_none();
}

TEST_F(StorageInvariants, CleanShutdownMarkerIsDurablyGoneBeforeALogIsUsed) {
  append("/data/.kafka_cleanshutdown", as_bytes("{}"));
  sync_names();
  ASSERT_TRUE(disk.names().remove("/data/.kafka_cleanshutdown"));
  claims.opened(StoredLog{disk, "/data/without-files-0"});
  expect_none();
  claims.opened(log);
  expect_violation("durability_claims_true", "could leave the clean-shutdown marker");
  sync_names();
  claims.opened(log);
  expect_none();
}

TEST_F(StorageInvariants, ProducerStateIsThatOfTheLastBatch) {
  const StoredProducers stored{"node-1", "/data/orders-0", Offset{0}, {{ProducerId{7}, {ProducerEpoch{0}, 0, Offset{0}}}}};
  log::ProducerStateManager state;
  const auto append_sequence = [&](std::int32_t sequence) {
    state.update(log::ProducerBatch{ProducerId{7}, ProducerEpoch{0}, sequence, sequence, Offset{sequence}, Offset{sequence}},
                 0);
  };
  check_producer_state({checks, producer_state_matches_log_check}, stored, state);
  expect_violation("producer_state_matches_log", "no state for that producer");
  append_sequence(0);
  check_producer_state({checks, producer_state_matches_log_check}, stored, state);
  expect_none();
  append_sequence(1);
  check_producer_state({checks, producer_state_matches_log_check}, stored, state);
  expect_violation("producer_state_matches_log", "that is not its last batch");
}

// Server 1 of an ensemble of two has written transaction 1 of epoch 1, and has not synced it.
class ZabInvariants : public StorageInvariants {
 protected:
  static constexpr zookeeper::Epoch epoch{1};
  static constexpr zookeeper::Zxid zxid = zookeeper::zxid_in(epoch, 1);
  static constexpr std::string_view transactions = "/data/log.0000000000000000";

  ZabInvariants() {
    for (sim::Node* node : {&machine, &other_machine}) node->start("idle", [](runtime::World&) {});
    server.process_started("/data");
    other.process_started("/data");
    sync(append("/data/epochs", as_bytes("accepted=1\ncurrent=1\n")));
    ByteBuffer bytes;
    zookeeper::append_log_head(bytes, 0);
    zookeeper::append_log_record(bytes, {zxid, std::make_shared<const ByteBuffer>(5)}, 0, 0);
    append(transactions, bytes);
    sync_names();
  }

  sim::Node& other_machine = simulation.add_node({.name = "node-2"});
  ClusterState cluster{checks, {}};
  EnsembleState ensemble;
  ZabObserver server{cluster, cluster.znodes, ensemble, machine};
  ZabObserver other{cluster, cluster.znodes, ensemble, other_machine};
};

TEST_F(ZabInvariants, AcknowledgementNeedsADurableLog) {
  server.sending(zookeeper::Ack{zxid});
  expect_violation("zab_commit_durable", "acknowledged zxid 0x100000001");
  sync(disk.names().find(transactions)->image);
  server.sending(zookeeper::Ack{zxid});
  expect_none();
}

TEST_F(ZabInvariants, ServerJoinsALeaderExactlyWhenTheyAreAMajority) {
  using zookeeper::ServerId;
  constexpr ServerId leader{2};
  const zookeeper::Notification leading{.from = leader, .state = zookeeper::ServerState::leading, .vote = {.leader = leader}};
  const zookeeper::Notification following{
      .from = ServerId{3}, .state = zookeeper::ServerState::following, .vote = {.leader = leader}};
  server.stepped(&leading, zookeeper::no_server);
  expect_violation("zab_commit_durable", "does not join server 2");
  server.stepped(&leading, leader);
  server.stepped(nullptr, zookeeper::no_server);
  server.stepped(&following, zookeeper::no_server);  // the leader's report was for the previous election
  expect_none();
  server.stepped(&following, leader);
  expect_violation("zab_commit_durable", "ends its election because of server 2");
}

TEST_F(ZabInvariants, NewLogFollowsDurableTransactions) {
  server.changing_entry("", "/data/log.0000000100000001");
  expect_violation("durability_claims_true", "the transactions before it are durable only up to 0x0");
  sync(disk.names().find(transactions)->image);
  server.changing_entry("", "/data/log.0000000100000001");
  expect_none();
}

TEST_F(ZabInvariants, OldLogIsRemovedOnlyAfterItsSnapshotIsDurable) {
  append("/data/log.0000000100000001", as_bytes("log"));
  sync(append("/data/snapshot.0000000100000001", as_bytes("tree")));
  server.changing_entry(std::string{transactions}, "");
  expect_violation("durability_claims_true", "no durable snapshot replaces it");
  sync_names();
  server.changing_entry(std::string{transactions}, "");
  expect_none();
}

TEST_F(ZabInvariants, ServerFollowsOnlyTheLastEpochThatItAccepted) {
  append("/data/right.tmp", as_bytes("accepted=3\ncurrent=3\n"));
  server.changing_entry("/data/right.tmp", "/data/epochs");
  expect_none();
  append("/data/wrong.tmp", as_bytes("accepted=3\ncurrent=2\n"));
  server.changing_entry("/data/wrong.tmp", "/data/epochs");
  expect_violation("zab_commit_durable", "from 1 and 1 to 3 and 2");
}

TEST_F(ZabInvariants, CommitNeedsAMajority) {
  sync(disk.names().find(transactions)->image);
  server.applied(zxid, {});
  expect_violation("zab_commit_durable", "durable on 1 of 2");
}

TEST_F(ZabInvariants, EpochIsDurableBeforeItIsProposed) {
  server.sending(zookeeper::LeaderInfo{epoch});
  expect_none();
  server.sending(zookeeper::LeaderInfo{epoch + 1});
  expect_violation("zab_commit_durable", "proposed epoch 2");
}

TEST_F(ZabInvariants, LeaderNeedsAMajorityInItsEpoch) {
  server.leading(epoch, zookeeper::Zxid{});
  expect_violation("zab_commit_durable", "1 of 2 servers have stored that epoch");
}

}  // namespace
}  // namespace squall::scenarios
