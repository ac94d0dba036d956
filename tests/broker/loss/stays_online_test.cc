// Which damage takes a partition offline, and how the controller shows and ends that.
#include "broker/zookeeper/client/session.h"
#include "core/log/partition/log_state.h"
#include "core/protocol/messages/leader_and_isr.h"
#include "tests/broker/loss/loss_cluster.h"

namespace squall::broker {
namespace {

using testing::HasSubstr;
using testing::Not;

// The parameter selects ZooKeeper mode. Both brokers are stopped with the same 60 records, and `first_` has stopped last.
class StaysOnline : public LossCluster, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    start_brokers(GetParam());
    create("orders", {{"segment.bytes", "1024"}});
    produce("orders", 60);
    run_for(1s);
    if (leads(2)) std::swap(first_, second_);
    for (const auto& segment : replica(first_)->log().state().segments) bases_.push_back(segment->base_offset());
    ASSERT_GE(bases_.size(), 5U);
    stop(second_);
    stop(first_);
  }
  void remove_segments(int id, std::initializer_list<std::size_t> indexes) {
    for (const std::size_t index : indexes)
      (void)node(id).disk().lose("/a/orders-0/" + log::segment_file_name(bases_[index], log::log_suffix));
  }
  void start_both() {
    restart(first_);
    restart(second_);
    run_for(8s);
  }
  // Leaves less than a tenth of the disk free.
  void start_nearly_full(int id) {
    member(id).values["squall.log.reserve.bytes"] = "0";
    (void)node(id).disk().lose("/a/.squall_reserve");
    if (!GetParam()) (void)node(id).disk().lose("/m/.squall_reserve");
    member(id).before_start = [this, id](runtime::World& world) {
      const auto file = world.open("/filler", runtime::OpenMode::create);
      ASSERT_TRUE(file && (*file)->preallocate(1U << 20U));
      (void)node(id).disk().set_capacity(node(id).disk().used_bytes() + 80'000);
    };
    restart(id);
  }
  void admin(const std::function<bool(client::Admin&, Instant)>& succeeds) {
    talk([&](runtime::World& world) {
      client::Admin client{world, bootstrap()};
      EXPECT_TRUE(succeeds(client, world.now() + 30s));
    });
    run_for(5s);
  }
  void set(const std::string& key, const std::string& value) {
    const client::ConfigChange change{.name = key, .value = value};
    admin([&](client::Admin& client, Instant deadline) {
      return client.alter_configs(client::ConfigResource::topic, "orders", {&change, 1}, deadline).value().done();
    });
  }
  void elect_uncleanly() {
    admin(
        [&](client::Admin& client, Instant deadline) { return client.elect_unclean_leader(orders_, deadline).value().done(); });
  }
  raft::PartitionImage state() { return process(first_)->image()->find("orders")->partitions[0]; }
  void expect_both_start_at(Offset start, std::int64_t end = 60) {
    wait_for_full_isr();
    run_for(3s);
    for (const int id : {1, 2}) {
      expect_whole(id, end);
      EXPECT_EQ(replica(id)->log().log_start_offset(), start) << "broker " << id;
    }
  }
  void expect_stays_leaderless() {
    const raft::PartitionImage before = state();
    run_for(10s);
    EXPECT_EQ(state().leader, no_node);
    EXPECT_EQ(state().leader_epoch, before.leader_epoch);
    expect_no_loss();
  }
  void expect_no_loss() { EXPECT_THAT(events_["records-lost"], Not(HasSubstr("-missing"))); }

  client::TopicPartition orders_{"orders", PartitionIndex{0}};
  int first_ = 1;
  int second_ = 2;
  std::vector<Offset> bases_;
};

TEST_P(StaysOnline, LogStartPassesOnlyTheSegmentsThatNoReplicaHas) {
  remove_segments(first_, {0, 1, 2});
  remove_segments(second_, {0});
  start_both();
  expect_both_start_at(bases_[1]);
  EXPECT_THAT(events_["records-lost"], HasSubstr("orders-0 start-missing"));
}

TEST_P(StaysOnline, LeaderServesTheRestWhileAStoppedReplicaMayHaveTheStart) {
  remove_segments(first_, {0, 1});
  restart(first_);
  wait([&] { return leads(first_); }, "the election");
  produce("orders", 1);
  run_for(5s);
  EXPECT_TRUE(leads(first_));
  restart(second_);
  expect_both_start_at(Offset{0}, 61);
  expect_no_loss();
}

TEST_P(StaysOnline, SettingKeepsThePartitionOfflineWithoutItsStart) {
  for (const int id : {1, 2}) {
    remove_segments(id, {0});
    member(id).values["squall.log.skip.missing.start.enable"] = "false";
    member(id).values["min.insync.replicas"] = "2";
  }
  start_both();
  expect_stays_leaderless();
  set("retention.bytes", "2000");
  expect_both_start_at(bases_[1]);
  expect_no_loss();
}

TEST_P(StaysOnline, CompactedTopicIsOfflineWithoutItsStart) {
  for (const int id : {1, 2}) {
    remove_segments(id, {0});
    member(id).values["log.cleanup.policy"] = "compact,delete";
  }
  start_both();
  expect_stays_leaderless();
}

TEST_P(StaysOnline, ReplicaWithoutRoomIsInSyncAndLetsAnotherLead) {
  remove_segments(first_, {0, 1});
  start_nearly_full(first_);
  restart(second_);
  wait([&] { return leads(second_); }, "the handover");
  wait_for_full_isr();
  EXPECT_TRUE(log::damage_of(replica(first_)->log()).has_value());
  node(first_).disk().heal();
  expect_both_start_at(Offset{0});
}

TEST_P(StaysOnline, DeleteRecordsClearsTheDamageThatItPasses) {
  remove_segments(second_, {0, 1});
  restart(first_);
  start_nearly_full(second_);
  wait_for_full_isr();
  EXPECT_TRUE(log::damage_of(replica(second_)->log()).has_value());
  admin(
      [&](client::Admin& client, Instant deadline) { return client.delete_records(orders_, bases_[2], deadline).has_value(); });
  expect_both_start_at(bases_[2]);
}

TEST_P(StaysOnline, DeleteRecordsClearsTheDamageWhileThePeerIsDown) {
  remove_segments(first_, {0, 1});
  restart(first_);
  run_for(40s);
  admin(
      [&](client::Admin& client, Instant deadline) { return client.delete_records(orders_, bases_[2], deadline).has_value(); });
  EXPECT_TRUE(leads(first_));
  expect_whole(first_, 60);
}

TEST_P(StaysOnline, ExpiredSegmentsAreNotCopied) {
  remove_segments(second_, {0, 1});
  member(second_).values["log.retention.ms"] = "1000";
  start_both();
  expect_whole(second_, 60);
  EXPECT_EQ(replica(second_)->log().log_start_offset(), bases_[2]);
  expect_no_loss();
}

TEST_P(StaysOnline, RetentionPassesAHoleThatNoReplicaCanFill) {
  for (const int id : {1, 2}) {
    remove_segments(id, {1});
    member(id).values["log.retention.check.interval.ms"] = "1000";
  }
  start_both();
  expect_stays_leaderless();
  set("retention.ms", "1000");
  expect_both_start_at(Offset{60});
  expect_no_loss();
}

TEST_P(StaysOnline, PartitionHasNoLeaderUntilAReplicaFillsTheHole) {
  remove_segments(first_, {1});
  for (int start = 0; start < 2; ++start) {
    if (start > 0) stop(first_);
    restart(first_);
    run_for(40s);
    expect_stays_leaderless();
  }
  restart(second_);
  expect_both_start_at(Offset{0});
  expect_no_loss();
}

TEST_P(StaysOnline, UncleanElectionAcceptsTheLoss) {
  for (const int id : {1, 2}) remove_segments(id, {1});
  start_both();
  expect_stays_leaderless();
  elect_uncleanly();
  EXPECT_THAT(events_["records-lost"], HasSubstr("orders-0 segment-missing an operator has accepted the loss"));
  produce("orders", 1);
  expect_both_start_at(Offset{0}, 61);
}

TEST_P(StaysOnline, FollowerWithoutItsStartReportsTheTruncationOfCommittedRecords) {
  restart(first_);
  produce("orders", 1);
  stop(first_);
  remove_segments(first_, {0, 1});
  restart(second_);
  elect_uncleanly();
  start_nearly_full(first_);
  wait_for_full_isr();
  EXPECT_THAT(events_["records-lost"], HasSubstr("the leader lacks these committed records"));
}

INSTANTIATE_TEST_SUITE_P(BothModes, StaysOnline, testing::Bool());

class StaysOnlineWithElr : public StaysOnline {
 protected:
  void SetUp() override {
    StaysOnline::SetUp();
    start_both();
    set("min.insync.replicas", "2");
  }
};

TEST_P(StaysOnlineWithElr, ResignedReplicaLeadsWhenItsSuccessorLeavesTheElr) {
  stop(second_);
  stop(first_);
  // Damage that the start finds would remove the replica from the ELR.
  (void)node(first_).disk().rot("/a/orders-0/" + log::segment_file_name(bases_[1], log::log_suffix), 65);
  member(first_).values["squall.log.scrub.interval.ms"] = "1000";
  simulation.network().partition(node(1), node(2));
  start_both();
  wait([&] { return leads(second_); }, "the successor's election");
  ASSERT_TRUE(state().eligible_leader_replicas().contains(NodeId{first_}));
  node(second_).crash();
  restart(second_);
  heal_network();
  expect_both_start_at(Offset{0});
  expect_no_loss();
}

TEST_P(StaysOnlineWithElr, LongestLogWinsTheComparisonWithoutItsStart) {
  ASSERT_TRUE(leads(first_));
  produce("orders", 1);
  const log::Segment& active = *replica(first_)->log().state().segments.back();
  (void)node(first_).disk().rot("/a/orders-0/" + log::segment_file_name(active.base_offset(), log::log_suffix),
                                active.size() - 1);
  node(second_).crash();
  run_for(3s);  // so that the follower is fenced first
  node(first_).crash();
  remove_segments(second_, {0});
  run_for(15s);
  ASSERT_TRUE(process(9)->image()->find("orders")->partitions[0].last_known_leaders().contains(NodeId{first_}));
  start_both();
  EXPECT_THAT(events_["logs-compared"], HasSubstr("orders-0"));
  EXPECT_TRUE(leads(second_));
  expect_both_start_at(Offset{0}, 61);
}

INSTANTIATE_TEST_SUITE_P(KRaft, StaysOnlineWithElr, testing::Values(false));

// `first_` runs alone. It lacks its end, and is outside the ISR.
class InheritedRecovery : public StaysOnline {
 protected:
  void SetUp() override {
    StaysOnline::SetUp();
    std::swap(first_, second_);
    remove_segments(first_, {bases_.size() - 1});
    restart(first_);
  }
};

TEST_P(InheritedRecovery, ControllerFailoverAcceptsNoLoss) {
  elect_uncleanly();
  expect_stays_leaderless();
  EXPECT_THAT(events_["loss-possible"], HasSubstr("orders-0 unclean-election"));
  const LeaderEpoch before = state().leader_epoch;
  talk([](runtime::World& world) {
    zookeeper::SessionOptions options;
    options.servers = {{.host = "z1", .port = 2181}};
    zookeeper::Session session{world, options, nullptr};
    world.sleep_until(world.now() + 1s);
    EXPECT_TRUE(session.call(zookeeper::DeleteRequest{.path = "/controller"}));
    (void)session.close(world.now() + 1s);
  });
  run_for(10s);
  EXPECT_GT(state().leader_epoch, before);
  expect_stays_leaderless();
  elect_uncleanly();
  EXPECT_THAT(events_["records-lost"], HasSubstr("an operator has accepted the loss"));
}

TEST_P(InheritedRecovery, EpochsOfAControllerThatIgnoresResignationsAcceptNoLoss) {
  protocol::LeaderAndIsrRequest request;
  request.controller_epoch = 100;
  request.broker_epoch = -1;
  auto& topic = request.topic_states.emplace_back();
  topic.topic_name = "orders";
  topic.topic_id = replica(first_)->topic_id();
  auto& partition = topic.partition_states.emplace_back();
  partition.replicas = {1, 2};
  partition.isr = {first_};
  partition.leader_recovery_state = 1;
  for (const int leader : {first_, first_, -1, first_}) {
    partition.leader = leader;
    partition.leader_epoch = state().leader_epoch.value() + 1;
    partition.partition_epoch = state().partition_epoch + 1;
    talk([&](runtime::World& world) { EXPECT_TRUE(ask(world, {.host = node(first_).host(), .port = 9092}, request)); });
    run_for(5s);
    ASSERT_EQ(state().leader_epoch.value(), partition.leader_epoch);
    expect_no_loss();
  }
}

INSTANTIATE_TEST_SUITE_P(ZooKeeper, InheritedRecovery, testing::Values(true));

}  // namespace
}  // namespace squall::broker
