// Whole runs with the scenario keys that provoke rare states.
#include <algorithm>

#include "core/base/reached.h"
#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

// Whether the run passes through the coverage probe. It must also pass all checks.
bool run_reaches(const Incident& incident, std::string_view probe) {
  forget_reached();
  const Played run{incident};
  return std::ranges::any_of(reached_points(),
                             [&](const ReachedPoint* one) { return one->name() == probe && one->times() > 0; });
}

std::string admin_doing(std::string_view operation) {
  return fmt::format("[[workload]]\nadmin = 'orders'\noperations = ['{}']\nrate = '4/s'\n", operation);
}

TEST(RareStates, BrokerRejectsARepeatedFetchOfASession) {
  EXPECT_TRUE(run_reaches({.rest = admin_doing("repeat-fetch")}, "broker: a fetch is out of order in its session"));
}

TEST(RareStates, ControllerRejectsWrongEpochs) {
  EXPECT_TRUE(
      run_reaches({.rest = admin_doing("wrong-epoch")}, "controller: a leader knows more than the controller that it asks"));
}

TEST(RareStates, ReplacedTopicHadRecords) {
  const Played run{{.rest = admin_doing("replace-topic")}};
  EXPECT_FALSE(run.emitters(runtime::EventName::records_appended, "orders-1-1-1-0", "the workloads start").empty());
  EXPECT_FALSE(run.emitters(runtime::EventName::topic_deleted, "orders-1-1-1", "the workloads start").empty());
}

TEST(RareStates, CoordinatorRejectsAnOversizedAssignment) {
  const std::string cluster = kraft_mode + "\nconfig.message.max.bytes = 4096\nconfig.group.initial.rebalance.delay.ms = 0";
  EXPECT_TRUE(run_reaches({.cluster = cluster, .rest = admin_doing("large-assignment")},
                          "groups: an assignment is larger than a record may be"));
}

// The member's LeaveGroup arrives after the session that its JoinGroup started would have ended.
TEST(RareStates, OversizedAssignmentRenewsTheSession) {
  const std::string cluster = kraft_mode +
                              "\nconfig.message.max.bytes = 4096\nconfig.group.initial.rebalance.delay.ms = "
                              "0\nconfig.offsets.retention.check.interval.ms = 100";
  const std::string rest = admin_doing("large-assignment") + "request_timeout = '20s'\n" +
                           fault_at("0s", "latency = { from = 'all.clients', to = 'all.servers', add = '2s', for = '150s' }");
  EXPECT_TRUE(run_reaches({.cluster = cluster, .producer = "rate = '1/s'", .rest = rest, .seconds = 150},
                          "groups: an assignment is larger than a record may be"));
}

// A controller backs off while another one joins the voters, and the leader deletes the record that it needs next.
TEST(RareStates, FetchingASnapshotNeedsNoFault) {
  const Played run{{.cluster = "controllers = 7\nvoters = 'dynamic'\ninitial_voters = 3\n"
                               "config.controller.quorum.auto.join.enable = true\n"
                               "config.controller.quorum.retry.backoff.ms = 100\n"
                               "config.metadata.log.max.record.bytes.between.snapshots = 1\n"
                               "config.metadata.max.retention.bytes = 0",
                    .seconds = 20}};
  EXPECT_FALSE(run.emitters(runtime::EventName::log_truncated, "__cluster_metadata-0", "the workloads start").empty());
}

TEST(RareStates, NewLeaderPostponesADirectVoterChange) {
  const std::string rest =
      fault_at("0s", "latency = { from = 'all.controllers', to = 'all.controllers', add = '50ms', for = '8s' }") +
      fault_at("1s", "crash = { node = 'controller.active' }") +
      "[[fault]]\non = { event = 'quorum-role-changed', where = { role = 'leader' } }\nremove_voter = { node = "
      "'controller.active', direct = true }\n";
  EXPECT_TRUE(run_reaches({.cluster = "controllers = 3\nvoters = 'dynamic'", .rest = rest},
                          "quorum: voters are to change before the epoch has committed"));
}

// Only the brokers learn the candidate's epoch, and the old leader keeps a majority.
TEST(RareStates, BrokersFollowALeaderAgainAfterACandidateIsIsolated) {
  const std::string rest =
      fault_at("1s", "partition = { from = 'controller.active', to = 'all.servers', mode = 'refuse', for = '4500ms' }") +
      "[[fault]]\non = { event = 'quorum-role-changed', where = { role = 'candidate' } }\n"
      "latency = { from = 'event.node', to = 'all.controllers', add = '20s', for = '20s' }\n";
  const Played run{{.cluster = "controllers = 3\nconfig.controller.quorum.fetch.timeout.ms = 4000\n"
                               "config.controller.quorum.election.timeout.ms = 200",
                    .rest = rest,
                    .seconds = 10}};
  const auto nodes_that_became = [&](std::string_view role, std::string_view since) {
    return run.emitters(runtime::EventName::quorum_role_changed, role, since);
  };
  const auto brokers = testing::IsSupersetOf({"broker-1", "broker-2", "broker-3"});
  EXPECT_THAT(nodes_that_became("role=unattached epoch=2", "the workloads start"), brokers);
  EXPECT_THAT(nodes_that_became("role=follower epoch=2", "the workloads start"), testing::IsEmpty());
  EXPECT_THAT(nodes_that_became("role=follower", "extra latency"), brokers);
  EXPECT_THAT(nodes_that_became("role=follower", "all faults are healed"), testing::Each(testing::StartsWith("controller")));
}

// The delay holds back the result of the failed sync until the heal.
TEST(RareStates, DirectoryThatFailsAtTheHealComesBack) {
  const std::string at_sync = "[[fault]]\non = { disk = 'sync', where = { file = 'producer snapshot' } }\ntimes = 3\n";
  std::string rest;
  for (int nth = 0; nth < 4; ++nth) rest += at_sync + "disk_fail_sync = { node = 'event.node' }\n";  // each picks a disk
  rest += at_sync + "disk_delay = { node = 'event.node', rate = '100%', max = '10m', for = '60s' }\n";
  const auto scenario = Incident{.cluster = kraft_mode + "\ndisks = 2",
                                 .topic = "replication = 3\nconfig.segment.bytes = 2048",
                                 .rest = rest,
                                 .seconds = 4}
                            .parse();
  ASSERT_TRUE(scenario);
  std::int64_t failed_directories = 0;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    RunOptions options;
    options.seed = seed;
    options.keep_events = true;
    const auto run = run_scenario(*scenario, options);
    ASSERT_TRUE(run);
    EXPECT_TRUE(run->findings.empty()) << run->findings.front().what;
    failed_directories += std::ranges::count(run->traced, runtime::EventName::log_dir_failed, &TracedEvent::name);
  }
  EXPECT_GT(failed_directories, 0);
}

// Replicas leave the broker and return while the directory with their old logs is offline. The heal brings it back.
TEST(RareStates, BrokerStartsWithOldLogsOfReassignedReplicas) {
  const std::string rest = "[[workload]]\nadmin = 'orders'\noperations = ['reassign']\nrate = '10/s'\nstop = '8s'\n" +
                           fault_at("1s", "name = 'crash'\ncrash = { node = 'broker-2', for = '33ms' }") +
                           "[[fault]]\nafter = 'crash'\ndisk_eio = { node = 'broker-2', op = 'sync', one_in = 1, times = 1 }\n";
  const std::string cluster =
      kraft_mode + "\ndisks = 2\nconfig.broker.session.timeout.ms = 1000\nconfig.broker.heartbeat.interval.ms = 200";
  const auto scenario = Incident{.cluster = cluster, .topic = "partitions = 4\nreplication = 2", .rest = rest}.parse();
  ASSERT_TRUE(scenario);
  std::int64_t failed_directories = 0;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    RunOptions options;
    options.seed = seed;
    options.keep_events = true;
    const auto run = run_scenario(*scenario, options);
    ASSERT_TRUE(run);
    EXPECT_TRUE(run->findings.empty()) << run->findings.front().what;
    failed_directories += std::ranges::count(run->traced, runtime::EventName::log_dir_failed, &TracedEvent::name);
  }
  EXPECT_GT(failed_directories, 0);
}

// In some seeds a broker sends heartbeats between the failure and its exit.
TEST(RareStates, DirectoryThatFailsDuringShutdownIsReported) {
  const std::string cluster = kraft_mode +
                              "\ndisks = 2\nconfig.controlled.shutdown.enable = false\nconfig.broker.heartbeat.interval.ms = 20"
                              "\nconfig.replica.high.watermark.checkpoint.interval.ms = 20";
  const std::string rest =
      fault_at("1s", "latency = { from = 'all.brokers', to = 'all.clients', add = '500ms', for = '2s' }") +
      fault_at("1490ms", "disk_delay = { node = 'all.brokers', rate = '100%', max = '10ms', for = '2s' }") +
      fault_at("1500ms", "restart = { node = 'all.brokers', for = '2s' }") +
      fault_at("1500ms", "fiber_delay = { node = 'all.brokers', rate = '8%', max = '600ms', for = '2s' }") +
      fault_at("1520ms", "disk_fail_sync = { node = 'all.brokers' }");
  const auto scenario = Incident{.cluster = cluster, .rest = rest, .seconds = 4}.parse();
  ASSERT_TRUE(scenario);
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    RunOptions options;
    options.seed = seed;
    const auto run = run_scenario(*scenario, options);
    ASSERT_TRUE(run);
    EXPECT_TRUE(run->findings.empty()) << run->findings.front().what;
  }
}

// The controller cannot send the new topic to a broker that has closed its listeners.
TEST(RareStates, TopicCreationDoesNotDelayAShutdownInZooKeeperMode) {
  const std::string rest =
      "[[workload]]\nadmin = 'orders'\noperations = ['create-topic']\nrate = '20/s'\nclients = 6\ntopics = 100\n"
      "topic_replication = 3\n" +
      fault_at("2s", "restart = { node = 'broker-2', for = '5s' }") +
      fault_at("0s", "latency = { from = 'all.brokers', to = 'all.zookeepers', add = '20ms', for = '8s' }");
  const Played run{{.cluster = zookeeper_mode + "\nconfig.squall.shutdown.grace.ms = 4000", .rest = rest}};
  const auto stopped = std::ranges::find(run.traced, runtime::EventName::node_stopped, &TracedEvent::name);
  ASSERT_TRUE(stopped != run.traced.end());
  EXPECT_LT(to_ms(stopped->at - run.entry("broker-2 stopped").at), 3500);
}

// In half of the seeds, the last partition is assigned to the dead controller and gets its first leader after the other.
TEST(RareStates, BrokersKnowThePartitionCountOfANewOffsetsTopic) {
  const auto scenario = Incident{.cluster = zookeeper_mode + "\nconfig.offsets.topic.replication.factor = 1" +
                                            "\nconfig.zookeeper.session.timeout.ms = 4000",
                                 .consumer = "group = 'billing'\nstart = '1200ms'",
                                 .rest = fault_at("1s", "crash = { node = 'controller.active', for = '10s' }"),
                                 .seconds = 20}
                            .parse();
  ASSERT_TRUE(scenario);
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    RunOptions options;
    options.seed = seed;
    options.keep_events = true;
    const auto run = run_scenario(*scenario, options);
    ASSERT_TRUE(run);
    EXPECT_TRUE(run->findings.empty()) << run->findings.front().what;
    EXPECT_EQ(std::ranges::count(run->traced, runtime::EventName::partitions_added, &TracedEvent::name), 0);
  }
}

TEST(RareStates, UnregisteredBrokerWithIdZeroRegistersAgain) {
  EXPECT_TRUE(run_reaches(
      {.cluster = kraft_mode + "\nfirst_broker_id = 0", .rest = fault_at("1s", "unregister_broker = { node = 'broker.1' }")},
      "broker: the controller does not know this registration"));
}

}  // namespace
}  // namespace squall::scenarios
