// A follower of a tiered topic whose appends are rejected on a nearly full disk (core/log/directory/space_guard.h).
#include <string>

#include "core/protocol/messages/delete_records.h"
#include "core/runtime/events.h"
#include "tests/broker/replica_fixture.h"

namespace squall::broker {
namespace {

TEST(FullFollower, AppliesTheLeadersLogStart) {
  ReplicaCluster cluster{1,
                         {{"remote.log.storage.system.enable", "true"},
                          {"rsm.config.storage.root", "/store"},
                          {"rlmm.config.remote.log.metadata.topic.num.partitions", "1"},
                          {"squall.log.reserve.bytes", "65536"}}};
  cluster.create("t", {{"remote.storage.enable", "true"}});
  const auto send = [&](runtime::World& world, const std::string& value) {
    client::Producer producer{world, cluster.bootstrap(), {}};
    client::ProducerRecord record;
    record.topic = "t";
    record.partition = PartitionIndex{0};
    record.value = as_bytes(value);
    EXPECT_TRUE(producer.send_and_wait(record));
  };
  cluster.talk([&](runtime::World& world) {
    send(world, "deleted");
    send(world, "retained");
  });
  sim::Disk& disk = cluster.node(2).disk();
  (void)disk.set_capacity(disk.used_bytes() + 200'000);
  cluster.talk([&](runtime::World& world) {
    send(world, std::string(300'000, 'x'));
    protocol::DeleteRecordsRequest request;
    request.timeout_ms = 3000;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.push_back({.partition_index = 0, .offset = 1});
    Caller caller{world, "b0"};
    const auto deleted = caller.ask<protocol::DeleteRecordsResponse>(request, 2);
    ASSERT_TRUE(deleted.has_value());
    EXPECT_EQ(deleted->topics.at(0).partitions.at(0).error_code, 0);
    EXPECT_EQ(deleted->topics.at(0).partitions.at(0).low_watermark, 1);
  });
  EXPECT_TRUE(cluster.in_sync("t", 2));
  EXPECT_EQ(cluster.count(runtime::EventName::disk_full), 1U);
  EXPECT_EQ(cluster.count(runtime::EventName::log_dir_failed), 0U);
}

}  // namespace
}  // namespace squall::broker
