// Each replica applies retention by its own clock, so a follower can delete records that its leader still has.
#include <cstdint>
#include <string>

#include "tests/broker/replica_fixture.h"

namespace squall::broker {
namespace {

// The response of the broker at `host` to a consumer in broker 2's rack.
protocol::FetchResponse::PartitionData fetch_from_rack2(runtime::World& world, const std::string& host, std::int64_t offset) {
  Caller caller{world, host};
  auto request = consumer_fetch("t", offset);
  request.rack_id = "rack2";
  const auto response = caller.ask<protocol::FetchResponse>(request, 12);
  if (!response) {
    ADD_FAILURE() << "no response from " << host;
    return {};
  }
  auto data = response->responses.at(0).partitions.at(0);
  data.records = {};  // they point into the caller's buffer
  return data;
}

TEST(FollowerRetention, TheLeaderDoesNotRedirectToAnIdleFollowerThatDeletedTheOffset) {
  const ConfigValues config{{"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"},
                            {"log.retention.check.interval.ms", "500"}};
  ReplicaCluster cluster{1, config};
  cluster.create("t", {{"retention.ms", "3600000"}});
  cluster.talk([&](runtime::World& world) {
    client::Producer producer{world, cluster.bootstrap(), {}};
    const std::string value = "v";
    client::ProducerRecord record;
    record.topic = "t";
    record.partition = PartitionIndex{0};
    record.value = as_bytes(value);
    EXPECT_TRUE(producer.send_and_wait(record).has_value());
  });
  cluster.run_for(2s);
  cluster.talk([](runtime::World& world) { EXPECT_EQ(fetch_from_rack2(world, "b0", 0).preferred_read_replica, 2); });

  (void)cluster.node(2).jump_clock(2h);
  cluster.run_for(3s);
  cluster.talk([](runtime::World& world) {
    EXPECT_EQ(fetch_from_rack2(world, "b2", 0).error_code, wire(ErrorCode::offset_out_of_range));
    const auto from_leader = fetch_from_rack2(world, "b0", 0);
    EXPECT_EQ(from_leader.error_code, wire(ErrorCode::none));
    EXPECT_EQ(from_leader.preferred_read_replica, -1);
    EXPECT_EQ(fetch_from_rack2(world, "b0", 1).preferred_read_replica, 2) << "the follower serves from its log start offset";
  });
}

}  // namespace
}  // namespace squall::broker
