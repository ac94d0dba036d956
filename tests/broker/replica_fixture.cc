#include "tests/broker/replica_fixture.h"

#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/produce.h"

namespace squall::broker {

ReplicaCluster::ReplicaCluster(std::uint64_t seed, const ConfigValues& values) : BrokerCluster{seed} {
  cluster_id = replica_cluster_id;
  const ConfigValues common{{"controller.quorum.voters", std::to_string(controller_id) + "@controller:9093"},
                            {"broker.heartbeat.interval.ms", "500"},
                            {"broker.session.timeout.ms", "3000"}};
  for (std::int32_t id = 0; id < broker_count; ++id) {
    ConfigValues own = common;
    own["process.roles"] = "broker";
    own["broker.rack"] = "rack" + std::to_string(id);
    own["replica.lag.time.max.ms"] = "2000";
    own["replica.fetch.backoff.ms"] = "200";
    own["replica.socket.timeout.ms"] = "3000";
    for (const auto& [name, value] : values) own[name] = value;
    add(id, {.name = host(id)}, own);
  }
  ConfigValues own = common;
  own["process.roles"] = "controller";
  own["listeners"] = "CONTROLLER://controller:9093";
  own["auto.leader.rebalance.enable"] = "false";
  // The controller validates tiered topics against its own settings.
  for (const auto& [name, value] : values) {
    if (name.starts_with("remote.log.") || name.starts_with("rsm.config.")) own[name] = value;
  }
  add(controller_id, {.name = "controller"}, own);
  start_all();
  run_for(5s);
}

const raft::PartitionImage& ReplicaCluster::partition(const std::string& topic) {
  static const raft::PartitionImage none;
  seen_ = image();
  const auto found = seen_ == nullptr ? nullptr : seen_->find(topic);
  const raft::PartitionImage* partition = found == nullptr ? nullptr : found->partition(0);
  return partition == nullptr ? none : *partition;
}

void ReplicaCluster::create(const std::string& topic, const ConfigValues& configs, const raft::Assignment& replicas) {
  talk([&](runtime::World& world) {
    protocol::CreateTopicsRequest request;
    request.timeout_ms = 5000;
    auto& wanted = request.topics.emplace_back();
    wanted.name = topic;
    wanted.num_partitions = -1;
    wanted.replication_factor = -1;
    wanted.assignments.push_back({.partition_index = 0, .broker_ids = replicas});
    for (const auto& [name, value] : configs) wanted.configs.push_back({.name = name, .value = value});
    Caller caller{world, host(0)};
    const auto created = caller.ask<protocol::CreateTopicsResponse>(request, 7);
    ASSERT_TRUE(created.has_value());
    ASSERT_EQ(created->topics.at(0).error_code, 0) << created->topics.at(0).error_message.value_or("");
  });
  run_for(1s);
}

protocol::FetchRequest consumer_fetch(const std::string& topic, std::int64_t offset) {
  protocol::FetchRequest request;
  request.replica_id = -1;
  request.max_bytes = 10 << 20;
  request.session_epoch = -1;
  auto& wanted = request.topics.emplace_back();
  wanted.topic = topic;
  auto& partition = wanted.partitions.emplace_back();
  partition.fetch_offset = offset;
  partition.partition_max_bytes = 1 << 20;
  return request;
}

protocol::ProduceRequest produce_of(const std::string& topic, const ByteBuffer& batch, std::int16_t acks) {
  protocol::ProduceRequest request;
  request.acks = acks;
  request.timeout_ms = 3000;
  auto& data = request.topic_data.emplace_back();
  data.name = topic;
  auto& partition = data.partition_data.emplace_back();
  partition.index = 0;
  partition.records = protocol::Records{.bytes = batch};
  return request;
}

std::vector<std::string> values_at(runtime::World& world, const std::string& host, const std::string& topic) {
  Caller caller{world, host};
  std::vector<std::string> values;
  std::int64_t next = 0;
  protocol::Compressor compressor;
  ByteBuffer scratch;
  while (true) {
    const auto answer = caller.ask<protocol::FetchResponse>(consumer_fetch(topic, next), 12);
    if (!answer) return {"no answer from " + host};
    const auto& data = answer->responses.at(0).partitions.at(0);
    if (data.error_code != 0) return {"error " + std::to_string(data.error_code) + " from " + host};
    protocol::BatchCursor cursor{data.records.bytes};
    protocol::RecordBatchView batch;
    const std::int64_t before = next;
    while (cursor.next(batch)) {
      auto reader = protocol::RecordReader::open(batch, compressor, scratch, std::size_t{64} << 20);
      protocol::RecordView record;
      while (reader && reader->next(record)) {
        if (record.offset < Offset{next}) continue;
        const ByteView value = record.value.value_or(ByteView{});
        values.emplace_back(reinterpret_cast<const char*>(value.data()), value.size());
      }
      next = batch.next_offset().value();
    }
    if (next == before) return values;
  }
}

}  // namespace squall::broker
