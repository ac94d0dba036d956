// The waivers for KRaft metadata and for ZooKeeper. Real faults open them, and the tests then add an anomaly.
#include <algorithm>
#include <array>

#include "raft/metadata/metadata_topic.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"
#include "sim/features/servers/audits/file_claims.h"
#include "sim/features/zookeeper/nodes/zookeeper_invariants.h"
#include "sim/features/zookeeper/znode_reporter.h"
#include "tests/harness/operator/incident.h"
#include "tests/harness/service/loaded_run.h"

namespace squall::scenarios::metadata_waivers_test {
namespace {

using testing::HasSubstr;

struct FaultedRun : LoadedRun {
  FaultedRun(std::string_view setup, std::string_view faults, int seconds)
      : LoadedRun{parse_scenario(fmt::format("title = 't'\n[cluster]\n{}\n{}\n[run]\nduration = '{}s'", setup, faults, seconds),
                                 "t.toml", "t")
                      .value()} {
    EXPECT_EQ(findings(), "");
  }
  [[nodiscard]] bool permits(const CheckInfo& check, std::string_view code, const Subject& subject) {
    const std::size_t before = run.checks.findings().size();
    Check{run.checks, check}.fail(code, subject, "an anomaly");
    return run.checks.findings().size() == before;
  }
  void emit(const ServerNode& server, runtime::EventName name, std::int64_t offset) {
    const std::array<runtime::EventField, 2> fields{{{"partition", raft::metadata_log_name}, {"offset", offset}}};
    run.hooks.event({cluster.now(), server.node, server.name, name, fields}, Turn::normal);
  }
};

// ---- KRaft ----

constexpr std::string_view kraft =
    "brokers = 2\ncontrollers = 3\nconfig.squall.log.scrub.interval.ms = 2000\n[[topic]]\nname = 'orders'";

std::string corrupt_controller(int number, std::string_view time = "100ms") {
  return fault_at(time,
                  fmt::format("bit_rot = {{ node = 'controller.{}', file = 'metadata_log', field = 'records' }}", number));
}
Subject metadata_log_of(int id) { return log_subject(raft::metadata_log_name, NodeId{id}); }

TEST(InsideWaiver, metadata_destroyed) {
  FaultedRun test{kraft, corrupt_controller(1) + corrupt_controller(2), 1};
  test.features.quorum.durable().listed("orders", std::nullopt, test.cluster.now());
  EXPECT_EQ(test.counts("metadata_durable").anomalies, 1U);
  EXPECT_EQ(test.findings(), "");
}

TEST(OutsideWaiver, metadata_destroyed) {
  FaultedRun test{kraft, corrupt_controller(1) + corrupt_controller(2, "5500ms"), 6};
  test.features.quorum.durable().listed("orders", std::nullopt, test.cluster.now());
  EXPECT_THAT(test.findings(), HasSubstr("metadata_durable")) << "the first controller was repaired in time";
}

bool audits_permit_anomaly(std::string_view fault) {
  FaultedRun test{kraft, fault_at("100ms", fault), 1};
  const SegmentAppends appends;
  const bool has_lost_track = AuditScope{test.cluster, test.model, test.run.checks, appends}.has_lost_track();
  EXPECT_EQ(test.permits(*find_check("transaction_decisions_valid"), "anomaly", {}), has_lost_track);
  return has_lost_track;
}

TEST(InsideWaiver, server_files_destroyed) {
  EXPECT_TRUE(audits_permit_anomaly("wipe = { node = 'controller.standby', for = '100ms' }"));
  EXPECT_TRUE(audits_permit_anomaly("bit_rot = { node = 'controller.1', file = 'metadata_log' }"));
}

TEST(OutsideWaiver, server_files_destroyed) {
  EXPECT_FALSE(audits_permit_anomaly("wipe = { node = 'broker.1', for = '100ms' }"));
  EXPECT_FALSE(audits_permit_anomaly("power_cut = { node = 'controller.standby', for = '100ms' }"));
}

// A sync of orders-0 fails, and then its server gets the fault.
bool permits_unsynced_claim(std::string_view fault, std::string_view log) {
  FaultedRun test{
      kraft, fault_at("999ms", fmt::format("{} = {{ node = 'broker.1', for = '100ms' }}", fault) + "\ndelay = '100ms'"), 1};
  const SegmentAppends appends;
  FileClaims claims{{test.cluster, test.model, test.run.checks, appends}};
  claims.failed_to_sync(test.cluster.servers[0], "/data/orders-0/00000000000000000000.log");
  test.pass(std::chrono::seconds{1});
  claims.sample();
  return test.permits(*find_check("durability_claims_true"), "unsynced", log_subject(log, test.cluster.servers[0].plan->id));
}

TEST(InsideWaiver, failed_sync_forgotten) { EXPECT_TRUE(permits_unsynced_claim("crash", "orders-0")); }

TEST(OutsideWaiver, failed_sync_forgotten) {
  EXPECT_FALSE(permits_unsynced_claim("pause", "orders-0")) << "the same process knows of the error";
  EXPECT_FALSE(permits_unsynced_claim("crash", "orders-1"));
}

// The only controller is wiped, and then this server starts with another cluster id.
CheckCounts changed_cluster_id(bool of_controller) {
  FaultedRun test{"brokers = 2\ncontrollers = 1\n[[topic]]\nname = 'orders'",
                  fault_at("500ms", "wipe = { node = 'controller.1', for = '1m' }"), 1};
  const ServerNode& server =
      *std::ranges::find(test.cluster.servers, of_controller, [](const ServerNode& one) { return one.plan->is_controller; });
  const std::array<runtime::EventField, 1> fields{{{"cluster", std::string_view{"another"}}}};
  test.run.hooks.event({test.cluster.now(), server.node, server.name, runtime::EventName::node_started, fields}, Turn::normal);
  return test.counts("identity_kept");
}

TEST(InsideWaiver, cluster_id_lost) { EXPECT_EQ(changed_cluster_id(true).anomalies, 1U); }
TEST(OutsideWaiver, cluster_id_lost) { EXPECT_EQ(changed_cluster_id(false).violations, 1U); }

TEST(MetadataDamage, DestroyedQuorumDoesNotExcuseTwoZooKeeperModeControllers) {
  FaultedRun test{kraft, corrupt_controller(1) + corrupt_controller(2), 1};
  EXPECT_TRUE(test.permits(*find_check("one_leader_an_epoch"), "quorum", {}));
  EXPECT_FALSE(test.permits(*find_check("one_leader_an_epoch"), "controller", {}));
}

TEST(InsideWaiver, metadata_unknown) {
  FaultedRun test{kraft, corrupt_controller(1) + corrupt_controller(2), 1};
  const CheckCounts before = test.counts("quorum_commit_durable");
  test.pass(std::chrono::seconds{1});
  EXPECT_EQ(test.counts("quorum_commit_durable").compared, before.compared);
  EXPECT_GT(test.counts("quorum_commit_durable").waived, before.waived);
  EXPECT_TRUE(test.permits(ids_unique_check, "broker_epoch", {}));
}

TEST(OutsideWaiver, metadata_unknown) {
  FaultedRun test{kraft, fault_at("100ms", "wipe = { node = 'controller.1', for = '100ms' }"), 8};
  EXPECT_FALSE(test.permits(ids_unique_check, "broker_epoch", {}));
  EXPECT_FALSE(test.permits(*find_check("log_matching"), "epoch", {}));
  EXPECT_EQ(test.counts("quorum_commit_durable").anomalies, 0U) << "a replaced disk is no anomaly";
  EXPECT_FALSE(test.permits(votes_valid_check, "before_wipe", metadata_log_of(101))) << "it has caught up";
}

TEST(InsideWaiver, metadata_log_damaged) {
  FaultedRun test{kraft, fault_at("1s", "restart = { node = 'controller.1', for = '1s' }") + corrupt_controller(1, "1900ms"),
                  5};
  EXPECT_GT(test.counts("quorum_commit_durable").waived, 0U) << "the voter restarted without its log";
  EXPECT_EQ(test.counts("votes_valid").waived, 0U);
}

TEST(OutsideWaiver, metadata_log_damaged) {
  FaultedRun test{kraft, corrupt_controller(1), 6};
  EXPECT_GT(test.counts("durability_claims_true").waived, 0U);
  EXPECT_FALSE(test.permits(quorum_commit_durable_check, "metadata_files", metadata_log_of(101))) << "it is repaired";
}

TEST(MetadataDamage, InvariantsContinueWhileEachControllerInTurnIsCorrupt) {
  const FaultedRun intact{kraft, "", 15};
  const FaultedRun damaged{kraft, corrupt_controller(1) + corrupt_controller(2, "5s") + corrupt_controller(3, "10s"), 15};
  for (const char* check : {"votes_valid", "isr_has_committed", "metadata_durable"})
    EXPECT_EQ(damaged.counts(check).waived, 0U) << check;
  for (const char* check : {"quorum_commit_durable", "metadata_state_committed"}) {
    EXPECT_GT(10 * damaged.counts(check).compared, 9 * intact.counts(check).compared) << check;
  }
}

TEST(MetadataDamage, WipedVoterMayRepeatItsRepairBeforeItServes) {
  const Played run{{.cluster = "controllers = 3\ncombined = true",
                    .rest = fault_at("1s", "wipe = { node = 'broker.1', for = '100ms' }") +
                            fault_at("5s", "restart = { node = 'broker.1', for = '100ms' }"),
                    .seconds = 6}};
  EXPECT_EQ(std::ranges::count(run.impact.waived, "metadata_unknown", &Waiver::rule), 0);
}

CheckCounts truncation_after_power_cut(int seconds) {
  FaultedRun test{kraft, fault_at("100ms", "power_cut = { node = 'broker.1', for = '2s' }"), seconds};
  test.emit(test.cluster.servers.front(), runtime::EventName::log_truncated, 1);
  return test.counts("committed_never_truncated");
}

TEST(InsideWaiver, metadata_log_shortened) { EXPECT_EQ(truncation_after_power_cut(1).anomalies, 1U); }
TEST(OutsideWaiver, metadata_log_shortened) { EXPECT_EQ(truncation_after_power_cut(5).violations, 1U); }

TEST(MigrationRollback, InvariantsContinueInZooKeeperMode) {
  FaultedRun test{
      "ensemble = 1\nbrokers = 2\ncontrollers = 1\n[[topic]]\nname = 'orders'\nreplication = 2\n[migration]\nat = "
      "'100ms'\nback_at = '10s'",
      "", 20};
  ASSERT_TRUE(test.cluster.znodes_decide);
  const std::uint64_t before = test.counts("partition_changes_valid").compared;
  test.target.request_stop(test.cluster.servers.front().node);
  test.pass(std::chrono::seconds{3});
  EXPECT_GT(test.counts("partition_changes_valid").compared, before);
  EXPECT_EQ(test.counts("isr_has_committed").waived, 0U);
  EXPECT_EQ(test.findings(), "");
}

// ---- ZooKeeper ----

constexpr std::string_view ensemble = "ensemble = 3\n[[workload]]\nznodes = '/app'\nrate = '20/s'";
constexpr Subject first_server{.node = "zookeeper-1"};

std::string wipe_first() { return fault_at("2s", "wipe = { node = 'zookeeper.1', for = '1s' }"); }
std::string corrupt_server(int number) {
  return fault_at("500ms", fmt::format("bit_rot = {{ node = 'zookeeper.{}' }}", number));
}

// The third server is down when the first returns from its wipe, so only the second has data.
CheckCounts lost_znode_after(const std::string& second_server) {
  FaultedRun test{ensemble, second_server + wipe_first() + fault_at("2100ms", "crash = { node = 'zookeeper.3', for = '1m' }"),
                  8};
  EXPECT_NE(test.cluster.ensemble_leader(), nullptr);
  ZnodesSurvive& check = test.features.zookeeper.checks().survive;
  check.created("/a", {.created_zxid = zookeeper::Zxid{2}, .modified_zxid = zookeeper::Zxid{2}});
  check.absent("/a", zookeeper::Zxid{3});
  return test.counts("znodes_survive");
}

TEST(InsideWaiver, znodes_lost) {
  const CheckCounts counts = lost_znode_after(fault_at("100ms", "crash = { node = 'zookeeper.2', for = '3s' }"));
  EXPECT_GT(counts.anomalies, 0U);
  EXPECT_EQ(counts.violations, 0U);
}

TEST(OutsideWaiver, znodes_lost) { EXPECT_EQ(lost_znode_after("").violations, 1U) << "the second server missed nothing"; }

TEST(InsideWaiver, zookeeper_server_wiped) {
  const FaultedRun test{ensemble, wipe_first(), 5};
  EXPECT_EQ(test.counts("zab_commit_durable").waived, 1U) << "it accepts the same epoch again";
  EXPECT_EQ(test.counts("znodes_survive").waived, 0U);
}

TEST(OutsideWaiver, zookeeper_server_wiped) {
  FaultedRun test{ensemble, wipe_first(), 5};
  EXPECT_FALSE(test.permits(zab_commit_durable_check, "promised_epoch", first_server)) << "it has synced";
}

TEST(MetadataDamage, ServiceChecksResumeOnceAWipedZooKeeperServerHasSynced) {
  FaultedRun test{ensemble, fault_at("2s", "wipe = { node = 'zookeeper.1', for = '1500ms' }"), 3};
  EXPECT_TRUE(test.permits(*find_check("stable_when_quiet"), "server_down", first_server));
  test.pass(std::chrono::seconds{5});
  EXPECT_FALSE(test.permits(*find_check("stable_when_quiet"), "server_down", first_server));
}

TEST(InsideWaiver, zookeeper_server_corrupt) {
  FaultedRun test{ensemble, corrupt_server(1), 1};
  EXPECT_TRUE(test.permits(*find_check("ensemble_recovers"), "lags", first_server));
}

TEST(OutsideWaiver, zookeeper_server_corrupt) {
  FaultedRun test{ensemble, corrupt_server(1) + wipe_first() + corrupt_server(2), 3};
  EXPECT_FALSE(test.permits(*find_check("ensemble_recovers"), "lags", first_server)) << "the wipe has removed the corruption";
}

// The probe has no time, so the ensemble accepts no write.
CheckCounts failed_probe_after(const std::string& faults) {
  FaultedRun test{ensemble, faults, 1};
  test.run.driver.run_control_task("test", Duration{}, [&](runtime::World& world, Instant deadline) {
    probe_ensemble(test.features.zookeeper.clients(), world, deadline);
  });
  return test.counts("ensemble_recovers");
}

TEST(InsideWaiver, ensemble_majority_corrupt) {
  EXPECT_EQ(failed_probe_after(corrupt_server(1) + corrupt_server(2)).anomalies, 1U);
}
TEST(OutsideWaiver, ensemble_majority_corrupt) { EXPECT_EQ(failed_probe_after(corrupt_server(1)).violations, 1U); }

// The clock of the first server drifts, and this one expires a new session.
CheckCounts early_expiry_by(std::size_t server) {
  FaultedRun test{ensemble, fault_at("100ms", "clock_drift = { node = 'zookeeper.1', ppm = 20000 }"), 1};
  test.run.driver.run_control_task("test", std::chrono::seconds{1}, [&](runtime::World& world, Instant) {
    ZnodeReporter reporter{test.features.zookeeper.clients()};
    const zookeeper::Session session{world, {.servers = test.cluster.ensemble_endpoints()}};
    reporter.follow(session);
    const std::array<runtime::EventField, 1> fields{{{"session", session.id().value()}}};
    const EnsembleNode& leader = test.cluster.ensemble[server];
    test.run.hooks.event({test.cluster.now(), leader.node, leader.name, runtime::EventName::session_expired, fields},
                         Turn::normal);
    reporter.on_state(zookeeper::SessionState::expired);
  });
  return test.counts("responses_valid");
}

TEST(InsideWaiver, zookeeper_clock_drifted) { EXPECT_EQ(early_expiry_by(0).anomalies, 1U); }
TEST(OutsideWaiver, zookeeper_clock_drifted) { EXPECT_EQ(early_expiry_by(1).violations, 1U); }

}  // namespace
}  // namespace squall::scenarios::metadata_waivers_test
