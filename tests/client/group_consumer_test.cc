#include "core/client/group_consumer.h"

#include "core/protocol/record_batch_builder.h"
#include "tests/client/fixture.h"

namespace squall::client {
namespace {

class GroupConsumerTest : public ClientTest {
 protected:
  GroupConsumerTest() {
    cluster.group.coordinator = cluster.nodes[1];
    cluster.add_topic("bills", 4);
  }
  // One record in each partition of the topic.
  void write_round(int round) {
    for (int index = 0; index < 4; ++index) {
      protocol::RecordBatchBuilder builder;
      protocol::Compressor compressor;
      builder.start({});
      builder.append(1000, std::nullopt, as_bytes(std::to_string(index) + "." + std::to_string(round)));
      Offset base;
      ASSERT_EQ(cluster.partition("bills", index).append(builder.finish(compressor), base), protocol::ErrorCode::none);
    }
  }
  static GroupConsumerOptions in_group(Assignor assignor = Assignor::range) {
    GroupConsumerOptions options;
    options.group = "billing";
    options.assignors = {assignor};
    options.consumer.reset = OffsetReset::earliest;
    options.session_timeout = 6s;
    options.heartbeat_interval = 500ms;
    options.max_poll_interval = 10s;
    return options;
  }
  static std::vector<std::string> take(runtime::World& world, GroupConsumer& consumer, std::size_t count) {
    std::vector<std::string> values;
    const Instant deadline = world.now() + 30s;
    while (values.size() < count && world.now() < deadline) {
      const auto polled = consumer.poll(world.now() + 100ms);
      if (!polled) {
        ADD_FAILURE() << polled.error().to_string();
        break;
      }
      for (const ConsumedRecord& record : *polled) values.emplace_back(as_text(*record.record.value));
    }
    std::ranges::sort(values);
    return values;
  }
};

// What a member hears, as text.
class Diary final : public RebalanceListener {
 public:
  void on_assigned(std::int32_t generation, std::span<const TopicPartition> partitions) override {
    lines.push_back("generation " + std::to_string(generation) + " +" + std::to_string(partitions.size()));
  }
  void on_revoked(std::span<const TopicPartition> partitions) override {
    lines.push_back("revoked " + std::to_string(partitions.size()));
  }
  void on_lost(std::span<const TopicPartition> partitions) override {
    lines.push_back("lost " + std::to_string(partitions.size()));
  }
  std::vector<std::string> lines;
};

using Lines = std::vector<std::string>;

TEST_F(GroupConsumerTest, ReadsItsPartitionsAndGoesOnWhereTheGroupStopped) {
  write_round(0);
  run([&](runtime::World& world) {
    {
      GroupConsumer consumer{world, options(), in_group(), nullptr};
      consumer.subscribe({"bills"});
      EXPECT_EQ(take(world, consumer, 4), (Lines{"0.0", "1.0", "2.0", "3.0"}));
      consumer.close(world.now() + 5s);
    }
    EXPECT_EQ((cluster.group.committed[{"bills", 3}]), 1);
    write_round(1);
    GroupConsumer next{world, options(), in_group(), nullptr};
    next.subscribe({"bills"});
    EXPECT_EQ(take(world, next, 4), (Lines{"0.1", "1.1", "2.1", "3.1"}));
    next.close(world.now() + 5s);
  });
}

TEST_F(GroupConsumerTest, TwoEagerMembersShareThePartitions) {
  run([&](runtime::World& world) {
    Diary diary;
    GroupConsumer first{world, options(), in_group(), &diary};
    GroupConsumer second{world, options(), in_group(), nullptr};
    first.subscribe({"bills"});
    (void)first.poll(world.now() + 1s);
    EXPECT_EQ(first.assignment().size(), 4U);
    second.subscribe({"bills"});
    for (int round = 0; round < 20; ++round) {
      (void)first.poll(world.now() + 100ms);
      (void)second.poll(world.now() + 100ms);
    }
    EXPECT_EQ(first.assignment().size(), 2U);
    EXPECT_EQ(second.assignment().size(), 2U);
    EXPECT_EQ(diary.lines, (Lines{"generation 1 +4", "revoked 4", "generation 2 +2"}));
    second.close(world.now() + 5s);
    for (int round = 0; round < 20; ++round) (void)first.poll(world.now() + 100ms);
    EXPECT_EQ(first.assignment().size(), 4U) << "who leaves says so: nobody waits for the end of its session";
    first.close(world.now() + 5s);
  });
}

// Never sends its SyncGroup from its second generation on.
class StalledLeader final : public RebalanceListener {
 public:
  explicit StalledLeader(runtime::World& world) : world_{world} {}
  void on_assigned(std::int32_t, std::span<const TopicPartition>) override {}
  void on_revoked(std::span<const TopicPartition>) override {}
  void on_lost(std::span<const TopicPartition>) override {}
  bool before_request(const GroupRequest& request) override {
    if (request.members.size() > 1) world_.sleep_until(world_.now() + 1h);
    return true;
  }

 private:
  runtime::World& world_;
};

TEST_F(GroupConsumerTest, SyncGroupHasTheRequestTimeout) {
  run([&](runtime::World& world) {
    StalledLeader stalled{world};
    GroupConsumer leader{world, options(), in_group(), &stalled};
    leader.subscribe({"bills"});
    (void)leader.poll(world.now() + 1s);
    GroupConsumerOptions impatient = in_group();
    impatient.consumer.request_timeout = 1s;
    int timeouts = 0;
    impatient.consumer.on_error = [&](const Error& error) { timeouts += error.failure == Failure::timed_out ? 1 : 0; };
    GroupConsumer follower{world, options(), impatient, nullptr};
    follower.subscribe({"bills"});
    for (int round = 0; round < 15; ++round) {
      (void)leader.poll(world.now() + 100ms);
      (void)follower.poll(world.now() + 100ms);
    }
    EXPECT_GE(timeouts, 1);
  });
}

TEST_F(GroupConsumerTest, ACooperativeMemberLetsGoOnlyWhatTheOtherGets) {
  run([&](runtime::World& world) {
    Diary diary;
    GroupConsumer first{world, options(), in_group(Assignor::cooperative_sticky), &diary};
    GroupConsumer second{world, options(), in_group(Assignor::cooperative_sticky), nullptr};
    first.subscribe({"bills"});
    (void)first.poll(world.now() + 1s);
    second.subscribe({"bills"});
    for (int round = 0; round < 20; ++round) {
      (void)first.poll(world.now() + 100ms);
      (void)second.poll(world.now() + 100ms);
    }
    EXPECT_EQ(second.assignment().size(), 2U);
    EXPECT_EQ(diary.lines, (Lines{"generation 1 +4", "revoked 2", "generation 2 +0", "generation 3 +0"}));
    first.close(world.now() + 5s);
    second.close(world.now() + 5s);
  });
}

TEST_F(GroupConsumerTest, WhoWorksTooLongLosesItsPartitionsAndItsCommits) {
  write_round(0);
  run([&](runtime::World& world) {
    Diary diary;
    GroupConsumer consumer{world, options(), in_group(), &diary};
    consumer.subscribe({"bills"});
    EXPECT_EQ(take(world, consumer, 4).size(), 4U);
    world.sleep_until(world.now() + 11s);
    const auto late = consumer.commit(world.now() + 5s);
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code, protocol::ErrorCode::unknown_member_id);
    EXPECT_EQ(take(world, consumer, 4).size(), 4U) << "nothing was committed: the records come again";
    EXPECT_EQ(diary.lines, (Lines{"generation 1 +4", "lost 4", "generation 2 +4"}));
    consumer.close(world.now() + 5s);
  });
}

// From the moment that it waited in `poll` it counted as away, and committed nothing.
TEST_F(GroupConsumerTest, WhoWaitsForRecordsStaysAMemberAndCommitsWhatItHasDone) {
  write_round(0);
  run([&](runtime::World& world) {
    Diary diary;
    GroupConsumer consumer{world, options(), in_group(), &diary};
    consumer.subscribe({"bills"});
    EXPECT_EQ(take(world, consumer, 4).size(), 4U);
    const auto nothing = consumer.poll(world.now() + 25s);
    ASSERT_TRUE(nothing) << nothing.error().to_string();
    EXPECT_TRUE(nothing->empty());
    EXPECT_EQ(diary.lines, Lines{"generation 1 +4"});
    EXPECT_EQ((cluster.group.committed[{"bills", 3}]), 1);
    consumer.close(world.now() + 5s);
  });
}

// Who does not lead its group knew no nodes but its bootstrap servers.
TEST_F(GroupConsumerTest, FindsTheCoordinatorAgainWhenItsBootstrapServerIsGone) {
  for (int index = 0; index < 4; ++index) cluster.partition("bills", index).leader = NodeId{1};
  run([&](runtime::World& world) {
    ClusterOptions one_server = options();
    one_server.bootstrap.resize(1);
    GroupConsumer first{world, one_server, in_group(), nullptr};
    GroupConsumer second{world, one_server, in_group(), nullptr};
    first.subscribe({"bills"});
    second.subscribe({"bills"});
    const auto go_on = [&](int rounds) {
      for (int round = 0; round < rounds; ++round) {
        (void)first.poll(world.now() + 100ms);
        (void)second.poll(world.now() + 100ms);
      }
    };
    go_on(20);
    ASSERT_EQ(second.assignment().size(), 2U);
    brokers[0]->crash();
    brokers[1]->crash();
    brokers[1]->restart();
    go_on(400);
    EXPECT_EQ(first.assignment().size(), 2U) << "the other one is there, too";
    EXPECT_EQ(second.assignment().size(), 2U);
    first.close(world.now() + 5s);
    second.close(world.now() + 5s);
  });
}

TEST_F(GroupConsumerTest, APausedPartitionWaitsWithoutLosingItsPlace) {
  write_round(0);
  run([&](runtime::World& world) {
    GroupConsumer consumer{world, options(), in_group(), nullptr};
    consumer.subscribe({"bills"});
    EXPECT_EQ(take(world, consumer, 4).size(), 4U);
    const std::vector<TopicPartition> paused{{"bills", PartitionIndex{2}}};
    consumer.pause(paused);
    write_round(1);
    EXPECT_EQ(take(world, consumer, 3), (Lines{"0.1", "1.1", "3.1"}));
    consumer.resume(paused);
    EXPECT_EQ(take(world, consumer, 1), Lines{"2.1"});
    consumer.close(world.now() + 5s);
  });
}

}  // namespace
}  // namespace squall::client
