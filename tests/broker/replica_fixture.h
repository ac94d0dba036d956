// Three brokers that replicate, and a node that is their controller.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/partition/partition_table.h"
#include "broker/replication/replica_manager.h"
#include "core/client/producer.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/deadline.h"
#include "tests/broker/fixture.h"
#include "tests/raft/controller/fixture.h"

namespace squall::broker {

using protocol::ErrorCode;

inline constexpr std::int32_t broker_count = 3;
inline constexpr std::int32_t controller_id = 100;
inline constexpr std::uint16_t controller_port = 9093;
inline constexpr std::string_view replica_cluster_id = "AAAAAAAAAAAAAAAAAAAAew";

class ReplicaCluster : public tests::BrokerCluster {
 public:
  explicit ReplicaCluster(std::uint64_t seed = 1, const ConfigValues& values = {});
  ~ReplicaCluster() { EXPECT_THAT(failures, testing::IsEmpty()); }

  [[nodiscard]] static std::string host(std::int32_t id) { return "b" + std::to_string(id); }
  // Also lets the brokers handle the client's last bytes.
  void talk(const sim::ProcessFunction& client) {
    BrokerCluster::talk(client);
    run_for(10ms);
  }

  // A topic of one partition, on all brokers, led by the first.
  void create(const std::string& topic, const ConfigValues& configs = {}, const raft::Assignment& replicas = {0, 1, 2});
  // As the controller sees it.
  [[nodiscard]] const raft::PartitionImage& partition(const std::string& topic);
  [[nodiscard]] bool in_sync(const std::string& topic, std::size_t count) {
    return partition(topic).in_sync_replicas.size() == count;
  }
  // From the controller, and from the other brokers, but not from clients.
  void cut_off(std::int32_t id) { isolate(node(id)); }
  // The controller, as a server.
  [[nodiscard]] sim::Node& controller() { return *nodes.back(); }
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> image() const {
    return process(controller_id) == nullptr ? nullptr : process(controller_id)->image();
  }

 private:
  std::shared_ptr<const raft::MetadataImage> seen_;  // what `partition` gave lies in it
};

// All values of the partition that the broker lets a consumer read, wherever it has them from.
std::vector<std::string> values_at(runtime::World& world, const std::string& host, const std::string& topic);

protocol::FetchRequest consumer_fetch(const std::string& topic, std::int64_t offset);
protocol::ProduceRequest produce_of(const std::string& topic, const ByteBuffer& batch, std::int16_t acks);

}  // namespace squall::broker
