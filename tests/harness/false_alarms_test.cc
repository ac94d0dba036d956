// Whole runs in which a correct cluster looks suspicious. No check may report a violation.
#include <algorithm>
#include <chrono>
#include <cstdint>

#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

// Several seeds, because not every one reaches the suspicious state. A run may be inconclusive.
std::vector<RunResult> runs_without_violations(const Incident& incident, std::uint64_t seeds) {
  const Scenario scenario = incident.parse().value();
  std::vector<RunResult> runs;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    RunOptions options;
    options.seed = seed;
    runs.push_back(run_scenario(scenario, options).value());
    for (const Finding& finding : runs.back().findings) ADD_FAILURE() << "seed " << seed << ": " << finding.what;
  }
  return runs;
}

bool has_applied_check(const RunResult& run, std::string_view name) {
  return std::ranges::any_of(run.checks, [&](const CheckResult& check) { return check.name == name && check.compared > 0; });
}

// The controller loses ZooKeeper before the new topics have leaders, so no broker lists them during the removal.
TEST(FalseAlarms, RemovedZooKeeperModeBrokerKeepsAReplicaOfANewTopic) {
  const std::string cluster =
      zookeeper_mode + "\nconfig.squall.shutdown.grace.ms = 20\nconfig.zookeeper.session.timeout.ms = 4000";
  const std::string rest =
      "[[workload]]\nadmin = 'orders'\noperations = ['create-topic']\nclients = 4\nrate = '40/s'\nstop = '500ms'\n" +
      fault_at("0s", "latency = { from = 'all.brokers', to = 'all.zookeepers', add = '300ms', for = '20s' }") +
      fault_at("1200ms", "clog = { from = 'controller.active', to = 'all.zookeepers', for = '20s' }") +
      fault_at("1300ms", "remove_broker = { node = 'broker.3' }");
  const auto runs = runs_without_violations({.cluster = cluster, .topic = "replication = 1", .rest = rest, .seconds = 20}, 4);
  // The topics have three replicas, so the removal is rejected if it sees one.
  EXPECT_GT(std::ranges::count(runs, Verdict::held, &RunResult::verdict), 0);
}

// A follower recovers an empty log that starts inside one of its leader's batches. It moves that log back to the start of the
// batch, and crashes before the append.
TEST(FalseAlarms, EmptyLogMovesBackToTheStartOfABatch) {
  std::string rest = "[[workload]]\nadmin = 'orders'\noperations = ['delete-records']\nstop = '2s'\n" +
                     fault_at("100ms", "restart = { node = 'broker.3', for = '3s' }");
  for (const int count : {1, 2}) {
    rest += fmt::format(
        "[[fault]]\non = {{ event = 'log-truncated', count = {}, where = {{ node = 'broker-3' }} }}\n"
        "crash = {{ node = 'broker.3', for = '100ms' }}\n",
        count);
  }
  const Incident incident{
      .cluster = kraft_mode + "\nconfig.broker.session.timeout.ms = 1000\nconfig.broker.heartbeat.interval.ms = 200",
      .producer = "rate = '100/s'\nlinger = '200ms'",
      .rest = rest};
  const auto crashed_twice = [](const RunResult& run) {
    return std::ranges::count_if(run.timeline, [](const TimelineEntry& one) { return one.text.contains("broker-3 killed"); }) ==
           2;
  };
  EXPECT_TRUE(std::ranges::any_of(runs_without_violations(incident, 3), crashed_twice));
}

// The new topic ends at the consumer's position in the old one, so the poll would wait for half of the request timeout.
TEST(FalseAlarms, AdminClientStopsWhileItPollsAReplacedTopic) {
  const Played run{
      {.cluster = zookeeper_mode,
       .producer = "rate = '2/s'",
       .rest = "[[workload]]\nadmin = 'orders'\noperations = ['replace-topic']\nrate = '4/s'\nrequest_timeout = '400s'\n",
       .seconds = 4}};
  EXPECT_FALSE(run.emitters(runtime::EventName::topic_deleted, "orders-1-1-1", "the workloads start").empty());
  EXPECT_TRUE(has_applied_check(run, "nothing_leaks"));
}

// Broker 1 is the only controller. Its disk stalls between two unclean elections of one metadata batch, so no image shows the
// first one while the isolated former leader still acknowledges records.
TEST(FalseAlarms, UncleanLeaderStartsBeforeAnyImageShowsItsElection) {
  const Incident incident{
      .cluster = kraft_mode +
                 "\ncombined = true\nconfig.broker.session.timeout.ms = 1000\nconfig.broker.heartbeat.interval.ms = 200\n"
                 "config.replica.lag.time.max.ms = 1000\nconfig.unclean.leader.election.interval.ms = 200",
      .topic = "partitions = 12\nreplication = 2\nconfig.unclean.leader.election.enable = true",
      .producer = "rate = '40/s'",
      .rest = fault_at("500ms", "request_delay = { node = 'broker.1', api = 'Fetch', rate = '100%', by = '6s', for = '6s' }") +
              fault_at("3s", "partition = { from = 'broker.1', to = 'all.brokers', for = '4s' }") +
              "[[fault]]\non = { event = 'leader-elected', where = { unclean = 1 } }\n"
              "disk_stall = { node = 'event.node', for = '2s' }\n"};
  for (const RunResult& run : runs_without_violations(incident, 3)) EXPECT_GT(run.tally.records_excused, 0U);
}

// The first write after the restart raises the zxid by about 2^32. It comes when the cluster is quiet again.
TEST(FalseAlarms, NewZooKeeperEpochIsNoBurstOfWrites) {
  const Played run{{.cluster = zookeeper_mode,
                    .producer = "rate = '2/s'",
                    .rest = fault_at("1s", "restart = { node = 'zookeeper.leader', for = '1s' }"),
                    .seconds = 60}};
  EXPECT_TRUE(has_applied_check(run, "work_bounded"));
}

// The latency keeps AlterPartition requests in flight, so reassignments complete after the isolation.
TEST(FalseAlarms, PartitionMovesToTheIsolatedBroker) {
  const std::string rest =
      "[[topic]]\nname = 'wide'\nreplication = 3\n"
      "[[workload]]\nadmin = 'orders'\noperations = ['reassign']\nrate = '80/s'\nclients = 16\nstop = '2s'\n" +
      fault_at("0s", "latency = { from = 'all.brokers', to = 'all.controllers', add = '100ms', for = '2s' }");
  const auto runs = runs_without_violations(
      {.topic = "replication = 1\npartitions = 32", .rest = rest, .seconds = 2, .run = "core = '100%'\n"}, 8);
  // A write to such a partition is retried for all of `run.heal`.
  EXPECT_TRUE(std::ranges::any_of(runs, [](const RunResult& run) { return run.virtual_time > std::chrono::seconds{40}; }));
}

// A broker fails a request that it cannot forward within 30 s. Some of these requests list a topic name twice.
TEST(FalseAlarms, CreateTopicsTimesOutWithOneResultPerEntry) {
  const std::string rest =
      "[[workload]]\nadmin = 'orders'\noperations = ['test-cluster']\nrate = '64/s'\nclients = 64\n"
      "request_timeout = '40s'\nstart = '1s'\n" +
      fault_at("0s", "crash = { node = 'controller.active', for = '100s' }");
  for (const RunResult& run : runs_without_violations({.producer = "rate = '1/s'", .rest = rest, .seconds = 100}, 2)) {
    EXPECT_TRUE(has_applied_check(run, "api_conforms"));
  }
}

// Brokers time out on delayed connections to the controller and forward again. The first copy arrives after later changes.
Incident late_topic_changes(std::string_view workload, std::string_view delayed) {
  return {.cluster = kraft_mode + "\nconfig.request.timeout.ms = 100",
          .producer = "rate = '1/s'",
          .rest = fmt::format("[[workload]]\nadmin = 'churn'\ntopics = 1\nrequest_timeout = '5s'\n{}\n", workload) +
                  fault_at("0s", fmt::format("connection_delay = {{ node = 'controller.active', rate = '{}', max = '2s', "
                                             "for = '4s' }}",
                                             delayed)),
          .seconds = 4};
}

TEST(FalseAlarms, LateCopyOfCreateTopicsRestoresADeletedTopic) {
  const Incident incident =
      late_topic_changes("operations = ['create-topic', 'delete-topic']\nclients = 4\nrate = '80/s'", "20%");
  for (const RunResult& run : runs_without_violations(incident, 4)) EXPECT_TRUE(has_applied_check(run, "metadata_durable"));
}

TEST(FalseAlarms, LateRequestChangesARecreatedTopic) {
  const Incident incident = late_topic_changes(
      "operations = ['create-topic', 'delete-topic', 'recreate-topic', 'recreate-topic', 'recreate-topic', 'add-partitions', "
      "'add-partitions', 'alter-config', 'alter-config']\nstop = '1s'\nclients = 16\nrate = '320/s'",
      "5%");
  for (const RunResult& run : runs_without_violations(incident, 24)) EXPECT_TRUE(has_applied_check(run, "metadata_durable"));
}

// A small write waits for the followers' long poll, so a whole round would outlast the time that a client has to exit.
TEST(FalseAlarms, SlowRoundOfApiTestsEndsWithTheRun) {
  const std::string cluster = kraft_mode +
                              "\nconfig.replica.fetch.wait.max.ms = 20000\nconfig.replica.lag.time.max.ms = 60000"
                              "\nconfig.replica.fetch.min.bytes = 10000";
  const std::string rest =
      "[[workload]]\nadmin = 'orders'\noperations = ['test-records']\nclients = 8\nrate = '8/s'\nrequest_timeout = '40s'\n";
  for (const RunResult& run :
       runs_without_violations({.cluster = cluster, .producer = "rate = '1/s'\nrecord_size = 10000", .rest = rest}, 4)) {
    EXPECT_TRUE(has_applied_check(run, "api_conforms"));
  }
}

// The rebalance times out just before the stopped member's session, which it renews.
TEST(FalseAlarms, StoppedStaticMemberGetsAnotherAssignment) {
  const std::string members =
      "[[workload]]\nconsume = 'orders'\ngroup = 'g'\nmax_poll_interval = '55s'\nrequest_timeout = '1s'\n";
  const Played run{{.topic = "replication = 3\npartitions = 4",
                    .producer = "rate = '1/s'",
                    .rest = members + "instance_ids = true\nsession_timeout = '60s'\nstop = '5s'\n" + members +
                            "session_timeout = '10s'\nstart = '7s'\n"}};
  EXPECT_TRUE(has_applied_check(run, "groups_settle"));
}

// The tombstones of DeleteGroups and OffsetDelete are too small to end a follower's long poll.
TEST(FalseAlarms, DeletionOfOffsetsWaitsForALongPoll) {
  const std::string cluster = kraft_mode + "\nconfig.replica.fetch.wait.max.ms = 2000\nconfig.replica.fetch.min.bytes = 10000";
  const std::string rest =
      "[[workload]]\nadmin = 'orders'\noperations = ['test-groups']\nclients = 4\nrate = '2/s'\nrequest_timeout = '20s'\n";
  for (const RunResult& run :
       runs_without_violations({.cluster = cluster, .producer = "rate = '1/s'", .rest = rest, .seconds = 60}, 2)) {
    EXPECT_TRUE(has_applied_check(run, "timely_when_quiet"));
  }
}

// Only the write after the heal goes to the second topic, and it is too small to end a follower's long poll. After the reset,
// the followers' polls end at different times.
TEST(FalseAlarms, WriteAfterTheHealWaitsForALongPoll) {
  const std::string cluster = kraft_mode + "\nconfig.replica.fetch.wait.max.ms = 9000\nconfig.replica.fetch.min.bytes = 10000";
  const std::string rest = "[[topic]]\nname = 'idle'\nreplication = 3\npartitions = 3\n" +
                           fault_at("3s", "reset = { from = 'broker.2', to = 'all.brokers' }");
  const Incident incident{
      .cluster = cluster, .producer = "rate = '1/s'\nrecord_size = 10000", .rest = rest, .seconds = 5, .run = "heal = '60s'\n"};
  for (const RunResult& run : runs_without_violations(incident, 2)) EXPECT_EQ(run.verdict, Verdict::held);
}

// The controller elects the lagging follower, which is down but not yet fenced. It leads only after the setting has changed.
TEST(FalseAlarms, UncleanLeaderStartsAfterUncleanElectionsAreDisabled) {
  const std::string cluster = kraft_mode +
                              "\nconfig.broker.session.timeout.ms = 3000\nconfig.broker.heartbeat.interval.ms = 200"
                              "\nconfig.replica.lag.time.max.ms = 1000";
  const std::string rest =
      fault_at("1s", "partition = { from = 'leader(orders/0)', to = 'follower(orders/0)', for = '5s' }") +
      fault_at("4s", "crash = { node = 'leader(orders/0)', for = '14s' }") +
      fault_at("6s", "crash = { node = 'follower(orders/0)', for = '9s' }") +
      fault_at("11s", "alter_config = { topic = 'orders', config = { unclean.leader.election.enable = false } }");
  const std::string topic = "replication = 2\nconfig.unclean.leader.election.enable = true";
  const Played run{{.cluster = cluster, .topic = topic, .rest = rest, .seconds = 20}};
  EXPECT_GT(run.entry("unclean=1").at, run.entry("done after").at);
}

// A second producer reuses the offset of the paused producer's last acknowledged record.
TEST(FalseAlarms, ProducerPausesBetweenAnAcknowledgementAndAnUncleanElection) {
  const std::string rest = "[[workload]]\nproduce = 'orders'\nrate = '20/s'\nstart = '18s'\n" +
                           fault_at("1s", "pause = { node = 'follower(orders/0)', for = '7s' }") +
                           fault_at("6s", "pause = { node = 'client.1', for = '19s' }") +
                           fault_at("7s", "pause = { node = 'leader(orders/0)', for = '11s' }");
  const Played run{{.cluster = kraft_mode + "\nconfig.replica.lag.time.max.ms = 1000",
                    .topic = "replication = 2\nconfig.unclean.leader.election.enable = true",
                    .producer = "rate = '2/s'",
                    .rest = rest,
                    .seconds = 28}};
  EXPECT_GT(run.tally.records_excused, 0U);
}

// The followers back off for longer than the group's default bound, so the coordinator cannot record the second member.
TEST(FalseAlarms, GroupWaitsForTheIsrOfTheOffsetsTopic) {
  const std::string cluster = kraft_mode +
                              "\nconfig.group.consumer.session.timeout.ms = 6000\nconfig.min.insync.replicas = 2"
                              "\nconfig.group.consumer.heartbeat.interval.ms = 1000\nconfig.replica.lag.time.max.ms = 1000"
                              "\nconfig.replica.fetch.backoff.ms = 40000";
  const std::string member = "[[workload]]\nconsume = 'orders'\ngroup = 'g'\nprotocol = 'consumer'\nrequest_timeout = '1s'\n";
  const std::string rest = member + "start = '6s'\n" + member +
                           fault_at("5s", "reset = { from = 'all.brokers', to = 'all.brokers' }") +
                           "[expect]\nfull_isr_after_heal = '< 60s'\n";
  const Played run{
      {.cluster = cluster, .topic = "replication = 1", .producer = "rate = '1/s'", .rest = rest, .run = "heal = '60s'\n"}};
  EXPECT_TRUE(has_applied_check(run, "groups_settle"));
}

// The rebalance waits for a dead member, so the JoinGroup requests of the new ones time out. Old versions then join twice.
TEST(FalseAlarms, RepeatedJoinOfAnOldClientAddsASecondMember) {
  const std::string members =
      "[[workload]]\nconsume = 'orders'\ngroup = 'g'\nrequest_timeout = '1s'\nsession_timeout = '40s'\n";
  const std::string rest = members + "name = 'first'\nmax_poll_interval = '60s'\n" + members +
                           "max_poll_interval = '20s'\nstart = '7s'\nclients = 4\napi_versions = 'random'\n" +
                           fault_at("6s", "kill_client = { node = 'client(first)', for = '1s' }");
  const Played run{
      {.topic = "replication = 1\npartitions = 8", .producer = "rate = '1/s'", .rest = rest, .run = "heal = '120s'\n"}};
  EXPECT_TRUE(has_applied_check(run, "groups_settle"));
  EXPECT_GT(run.virtual_time, std::chrono::seconds{80}) << "two sessions have expired, one after the other";
}

// An append fails the directory between the cleaner's last write and its first rename.
TEST(FalseAlarms, SegmentSwapContinuesInAFailedDirectory) {
  const std::string rest =
      "[[topic]]\nname = 'users'\nreplication = 3\n"
      "config = { cleanup.policy = 'compact', segment.bytes = 1000, min.cleanable.dirty.ratio = '0.7' }\n"
      "[[workload]]\ntable = 'users'\nrate = '20/s'\nkeys = 'uniform(1, 30)'\n"
      "[[fault]]\non = { event = 'segment-swap', count = 2, where = { step = 'written', node = 'broker-1', base = '0' } }\n"
      "disk_eio = { node = 'broker.1' }\n";
  const Incident incident{.cluster = kraft_mode + "\nhardware = 'hdd-1g'\nconfig.log.cleaner.backoff.ms = 200",
                          .producer = "rate = '100/s'",
                          .rest = rest,
                          .seconds = 6};
  for (const RunResult& run : runs_without_violations(incident, 2)) EXPECT_TRUE(has_applied_check(run, "compaction_valid"));
}

// The abort after a timeout exhausts the epoch. Nothing fences the old producer id when its delayed Produce arrives.
TEST(FalseAlarms, UnverifiedProduceOfAReplacedProducerIdArrivesLate) {
  const std::string cluster = kraft_mode +
                              "\ntransaction_version = 0\nconfig.transaction.partition.verification.enable = false"
                              "\nconfig.squall.transaction.initial.epoch = 32766";
  const std::string rest =
      "[[topic]]\nname = 'ledger'\nreplication = 3\n[[workload]]\ntransactions = 'ledger'\nclients = 3\nrate = '15/s'\n"
      "request_timeout = '200ms'\ndelivery_timeout = '200ms'\ntransaction_timeout = '2s'\n" +
      fault_at("0s", "request_delay = { node = 'all.clients', api = 'Produce', rate = '30%', by = '1s', for = '3s' }");
  for (const RunResult& run :
       runs_without_violations({.cluster = cluster, .producer = "rate = '1/s'", .rest = rest, .seconds = 4}, 3)) {
    EXPECT_TRUE(has_applied_check(run, "order_kept"));
  }
}

// All sessions expire before the new topics have leaders. The brokers return one by one, and ZooKeeper's disk is slow.
TEST(FalseAlarms, BrokersAgreeBeforeNewPartitionsHaveLeaders) {
  const std::string rest =
      "[[workload]]\nadmin = 'churn'\noperations = ['create-topic']\nclients = 16\nrate = '16/s'\nstart = '1s'\n"
      "topic_replication = 1\n" +
      fault_at("1s", "latency = { from = 'all.brokers', to = 'all.zookeepers', add = '100ms', for = '9s' }") +
      fault_at("2s", "clog = { from = 'all.brokers', to = 'all.zookeepers', for = '9s' }");
  const Incident incident{.cluster = zookeeper_mode + "\nhardware = 'hdd-1g'\nconfig.zookeeper.session.timeout.ms = 2000",
                          .producer = "rate = '1/s'",
                          .rest = rest,
                          .seconds = 6};
  for (const RunResult& run : runs_without_violations(incident, 4)) EXPECT_TRUE(has_applied_check(run, "metadata_durable"));
}

// Each batch waits two seconds for the followers' fetches, so the backlog outlasts the time that a client has to exit.
TEST(FalseAlarms, TableWriterFinishesItsBacklog) {
  const Played run{
      {.cluster = kraft_mode + "\nconfig.replica.fetch.min.bytes = 100000\nconfig.replica.fetch.wait.max.ms = 2000",
       .producer = "rate = '1/s'",
       .rest = "[[topic]]\nname = 'users'\nreplication = 3\nconfig.cleanup.policy = 'compact'\n"
               "[[workload]]\ntable = 'users'\nrate = '20/s'\nbatch_size = 100\nrecord_size = 100\n"
               "in_flight = 1\ndelivery_timeout = '10m'\n",
       .seconds = 4}};
  EXPECT_GT(run.entry("the final read of all data starts").at, Instant{} + std::chrono::seconds{100});
}

// The cleaned log ends in a batch that follows a gap, and no checkpoint confirms it. The replica fetches it again.
TEST(FalseAlarms, CompactionGapThatTheManifestListsNeedsNoTruncation) {
  const std::string cluster = kraft_mode +
                              "\nconfig.broker.session.timeout.ms = 1000\nconfig.broker.heartbeat.interval.ms = 200\n"
                              "config.replica.high.watermark.checkpoint.interval.ms = 1000\n"
                              "config.log.cleaner.backoff.ms = 100\nconfig.log.cleaner.max.compaction.lag.ms = 1500\n"
                              "config.log.flush.interval.messages = 1\nconfig.transaction.state.log.num.partitions = 1";
  const std::string rest =
      "[[topic]]\nname = 'ledger'\nreplication = 3\n[[workload]]\ntransactions = 'ledger'\nrate = '10/s'\nstop = '1400ms'\n"
      "[[fault]]\non = { event = 'segment-swap', where = { step = 'retired' } }\n"
      "power_cut = { node = 'event.node', for = '500ms' }\n";
  const auto covers_gap = [](const RunResult& run) {
    return std::ranges::any_of(run.timeline, [](const TimelineEntry& one) { return one.text.contains("gap_end="); });
  };
  const Incident incident{.cluster = cluster, .producer = "rate = '1/s'", .rest = rest, .seconds = 6};
  EXPECT_TRUE(std::ranges::none_of(runs_without_violations(incident, 3), covers_gap));
}

// After the restart, the leader's high watermark is 0. It rises while lookups wait for the disk.
TEST(NewLeader, TimestampLookupDoesNotMissCommittedRecords) {
  const std::string cluster = kraft_mode +
                              "\npage_cache = 65536\nconfig.broker.session.timeout.ms = 1000\n"
                              "config.broker.heartbeat.interval.ms = 200\n"
                              "config.replica.high.watermark.checkpoint.interval.ms = 600000";
  const std::string rest =
      "[[workload]]\nadmin = 'orders'\noperations = ['list-offsets']\nclients = 8\nrate = '100/s'\nstart = '2s'\n" +
      fault_at("1s", "disk_delay = { node = 'all.brokers', rate = '50%', max = '100ms', for = '4s' }") +
      fault_at("2s", "crash = { node = 'all.brokers', for = '500ms' }");
  const Incident incident{
      .cluster = cluster, .topic = "replication = 3\nconfig.min.insync.replicas = 2", .rest = rest, .seconds = 5};
  for (const RunResult& run : runs_without_violations(incident, 4)) EXPECT_TRUE(has_applied_check(run, "offsets_for_times"));
}

// The group keeps the consumer protocol after its last such member leaves, so no member is a leader that watches the topic.
TEST(UpgradedGroup, ClassicMembersGetNewPartitions) {
  const std::string member = "[[workload]]\nconsume = 'orders'\ngroup = 'g'\n";
  const std::string rest = member + "metadata_max_age = '1s'\n" + member + "protocol = 'consumer'\nstop = '8s'\n" +
                           "[[workload]]\nadmin = 'orders'\noperations = ['widen-topic']\nrate = '1/s'\nstart = '15s'\n" +
                           "stop = '18s'\n";
  const Played run{{.cluster = kraft_mode + "\nconfig.group.consumer.migration.policy = 'upgrade'",
                    .producer = "rate = '1/s'",
                    .rest = rest,
                    .seconds = 20}};
  EXPECT_TRUE(has_applied_check(run, "groups_settle"));
  EXPECT_GT(run.entry("reason=topics-changed").at, run.entry("reason=member-left").at);
}

}  // namespace
}  // namespace squall::scenarios
