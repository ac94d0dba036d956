// A replica whose log cannot lead stays out of the ISR until it is repaired.
#include <string>

#include "broker/partition/partition.h"
#include "core/client/connection.h"
#include "core/log/damage/damage.h"
#include "core/protocol/messages/produce.h"
#include "raft/metadata/metadata_image.h"
#include "sim/world/disk.h"
#include "tests/broker/fixture.h"
#include "tests/broker/zk_mode/znode_cluster.h"

namespace squall::broker {
namespace {

// One partition on three brokers. `first` is its first leader.
struct RepairCluster : ZnodeCluster {
  RepairCluster(const ConfigValues& config, const std::map<std::string, std::string>& topic) : ZnodeCluster{1, 3, config} {
    wait_until_started();
    create_topic("orders", 1, 3, topic);
    simulation.run_for(2s);
    first = leader();
  }

  sim::Node& host(std::int32_t id) { return node("b" + std::to_string(id)); }
  [[nodiscard]] const Partition* replica(std::int32_t id) const {
    return process(id) == nullptr ? nullptr : process(id)->partition("orders", 0);
  }
  // The leader of the newest epoch, or -1.
  [[nodiscard]] std::int32_t leader() const {
    std::int32_t found = -1;
    for (std::int32_t id = 0; id < 3; ++id) {
      if (replica(id) == nullptr || !replica(id)->leads()) continue;
      if (found < 0 || replica(id)->leader_epoch() > replica(found)->leader_epoch()) found = id;
    }
    return found;
  }
  [[nodiscard]] std::size_t isr_size() const { return leader() < 0 ? 0 : replica(leader())->core().leader()->in_sync().size(); }

  // Appends one batch to the first leader with acks=1.
  void append_uncommitted(std::size_t records) {
    talk([&](runtime::World& world) {
      const auto connection = client::Connection::open(world, {.host = host(first).host(), .port = 9092}, {});
      ASSERT_TRUE(connection) << connection.error().to_string();
      const ByteBuffer batch = batch_of(records);
      protocol::ProduceRequest request;
      request.acks = 1;
      auto& topic = request.topic_data.emplace_back();
      topic.name = "orders";
      topic.topic_id = replica(first)->topic_id();
      topic.partition_data.emplace_back().records = protocol::Records{.bytes = batch};
      const auto response = (*connection)->call(request);
      ASSERT_TRUE(response) << response.error().to_string();
      EXPECT_EQ(response->responses.at(0).partition_responses.at(0).error_code, 0);
    });
  }

  // Isolates the first leader with three committed records, the first of them corrupt, and a fourth that only it has.
  void diverge_with_corrupt_batch() {
    constexpr std::uint64_t magic_position = 16;
    produce("orders", 3);
    for (const std::int32_t other : {first + 1, first + 2}) simulation.network().partition(host(first), host(other % 3));
    simulation.network().partition(host(first), node("z1"));
    append_uncommitted(1);
    (void)host(first).disk("/data").rot("/data/orders-0/00000000000000000000.log", magic_position);
  }

  std::int32_t first = -1;
};

// The next leader has no records, so the first fetch qualifies the replica for the ISR, and its response takes three seconds.
TEST(ReplicaRepair, ReplicaThatLostOnlyUncommittedRecordsLeadsRightAfterItRejoins) {
  RepairCluster cluster{{{"replica.fetch.wait.max.ms", "3000"}, {"log.flush.offset.checkpoint.interval.ms", "1000"}},
                        {{"flush.messages", "1"}}};
  sim::Node& damaged = cluster.host(cluster.first);
  sim::Node& next = cluster.host((cluster.first + 1) % 3);
  cluster.host((cluster.first + 2) % 3).crash();
  cluster.simulation.network().partition(damaged, next);
  cluster.append_uncommitted(5);
  cluster.simulation.run_for(2s);
  damaged.crash();
  (void)damaged.disk("/data").lose("/data/orders-0");
  cluster.run_until([&] { return cluster.isr_size() == 1; }, "the other replica leads alone");
  cluster.simulation.network().heal_all();
  ASSERT_EQ(cluster.replica(cluster.leader())->log().log_end_offset(), Offset{0});

  damaged.restart();
  cluster.run_until([&] { return cluster.replica(cluster.first) != nullptr; }, "the replica opens");
  ASSERT_TRUE(log::damage_of(cluster.replica(cluster.first)->log()).has_value());
  cluster.run_until([&] { return cluster.isr_size() == 2; }, "the replica rejoins");
  next.crash();
  cluster.run_until([&] { return cluster.leader() == cluster.first; }, "the replica leads");
  EXPECT_THAT(cluster.failures, testing::IsEmpty());
}

TEST(ReplicaRepair, ResponseOfAnEarlierLeaderEpochDoesNotCompleteARepair) {
  RepairCluster cluster{{{"log.flush.offset.checkpoint.interval.ms", "1000"}}, {{"flush.messages", "1"}}};
  sim::Node& damaged = cluster.host(cluster.first);
  cluster.produce("orders", 5);
  cluster.simulation.run_for(2s);
  damaged.crash();
  (void)damaged.disk("/data").lose("/data/orders-0");
  cluster.run_until([&] { return cluster.isr_size() == 2; }, "another replica leads");
  damaged.restart();
  const auto is_following = [&] {
    return cluster.replica(cluster.first) != nullptr && cluster.replica(cluster.first)->position();
  };
  for (int step = 0; step < 1'000'000 && !is_following(); ++step) cluster.simulation.run_for(10us);
  ASSERT_TRUE(is_following());
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): the test acts as the fetcher
  auto& replica = const_cast<Partition&>(*cluster.replica(cluster.first));
  ASSERT_TRUE(log::damage_of(replica.log()).has_value());

  FetchAnswered late;
  late.tag = {.leader_epoch = replica.leader_epoch() - 1, .fetch_offset = Offset{0}};
  late.high_watermark = Offset{0};
  EXPECT_FALSE(replica.fetch_answered(late, {}).has_value());
  EXPECT_TRUE(log::damage_of(replica.log()).has_value());
  cluster.run_until([&] { return cluster.isr_size() == 3; }, "the replica rejoins");
  EXPECT_EQ(replica.log().log_end_offset(), Offset{5});
}

TEST(ReplicaRepair, FollowerFetchesFromItsNewEndAfterTruncatingACorruptLog) {
  RepairCluster cluster{{{"squall.log.scrub.interval.ms", "40000"}}, {}};
  cluster.diverge_with_corrupt_batch();
  cluster.run_until([&] { return cluster.leader() != cluster.first; }, "another broker leads");
  cluster.simulation.network().heal_all();
  cluster.simulation.run_for(15s);

  const auto position = cluster.replica(cluster.first)->position().value_or(FollowerPosition{});
  EXPECT_EQ(cluster.replica(cluster.first)->log().log_end_offset(), Offset{3});
  EXPECT_EQ(position.tag.fetch_offset, Offset{3});
  EXPECT_EQ(cluster.isr_size(), 3U) << "the idle replica is repaired without waiting for a scrub";
  cluster.produce("orders", 1);
  EXPECT_EQ(cluster.replica(cluster.first)->log().log_end_offset(), Offset{4});
  EXPECT_THAT(cluster.failures, testing::IsEmpty());
}

TEST(ReplicaRepair, FollowerRepairsACorruptBatchThatBlocksTheReplicationOfALostEnd) {
  RepairCluster cluster{{{"squall.log.scrub.interval.ms", "30000"}, {"log.flush.offset.checkpoint.interval.ms", "1000"}},
                        {{"segment.bytes", "1024"}, {"flush.messages", "1"}}};
  cluster.diverge_with_corrupt_batch();
  // Each begins a segment. The last is lost, and recovery reads only the one before it.
  cluster.append_uncommitted(55);
  cluster.append_uncommitted(55);
  cluster.run_until([&] { return cluster.leader() != cluster.first; }, "another broker leads");
  sim::Node& damaged = cluster.host(cluster.first);
  damaged.crash();
  for (const char* suffix : {".log", ".index", ".timeindex"}) {
    (void)damaged.disk("/data").lose(std::string{"/data/orders-0/00000000000000000059"} + suffix);
  }
  cluster.simulation.network().heal_all();
  cluster.produce("orders", 3);

  damaged.restart();
  cluster.simulation.run_for(15s);
  ASSERT_NE(cluster.replica(cluster.first), nullptr);
  EXPECT_FALSE(log::damage_of(cluster.replica(cluster.first)->log()).has_value());
  EXPECT_EQ(cluster.isr_size(), 3U);
  EXPECT_EQ(cluster.replica(cluster.first)->log().log_end_offset(), Offset{6});
  EXPECT_THAT(cluster.failures, testing::IsEmpty());
}

}  // namespace
}  // namespace squall::broker
