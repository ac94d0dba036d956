#include "tests/benchmarks/load/topic.h"

#include <poll.h>

#include <map>

#include "tests/benchmarks/load/socket.h"
#include "tests/benchmarks/load/wire.h"

namespace squall::kafka_load {
namespace {

constexpr std::int64_t latest_timestamp = -1;
constexpr std::int64_t earliest_timestamp = -2;

// Calls `attempt` until it returns true, or about `seconds` have passed.
template <class Attempt>
bool retry(int seconds, Attempt attempt) {
  for (int count = 0; count < seconds * 20; ++count) {
    if (attempt()) return true;
    ::poll(nullptr, 0, 50);
  }
  return false;
}

// Metadata v4. Empty if the topic is unknown or a partition has no leader.
std::vector<Partition> find_leaders(const Options& options) {
  std::string request;
  Writer{request}.int32(1).string(options.topic).int8(0);
  const std::string response = Socket{options.port, options.ca_file}.call(3, 4, request);
  Reader reader{response};
  reader.int32();  // throttle time
  std::map<std::int32_t, std::int32_t> ports;
  for (std::int32_t brokers = reader.int32(); brokers > 0; --brokers) {
    const std::int32_t id = reader.int32();
    reader.string();  // host
    ports[id] = reader.int32();
    reader.string();  // rack
  }
  reader.string();  // cluster id
  reader.take(8);   // controller id, topic count
  const std::int16_t error = reader.int16();
  if (error == 3 || error == 5) return {};  // UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE
  expect("the Metadata error code", error, 0);
  reader.string();  // name
  reader.take(1);   // is internal
  std::vector<Partition> partitions(static_cast<std::size_t>(reader.int32()));
  for (std::size_t count = 0; count < partitions.size(); ++count) {
    reader.int16();  // error code
    const std::int32_t index = reader.int32();
    const auto leader = ports.find(reader.int32());
    if (leader == ports.end()) return {};
    partitions.at(static_cast<std::size_t>(index)) = {.index = index, .leader_port = leader->second};
    reader.take(4 * std::int64_t{reader.int32()});  // replicas
    reader.take(4 * std::int64_t{reader.int32()});  // ISR
  }
  return partitions;
}

// ListOffsets v2: sets `field` of every partition. False if a leader returns an error.
bool list_offsets(const Options& options, std::vector<Partition>& partitions, std::int64_t timestamp,
                  std::int64_t Partition::* field) {
  std::map<std::int32_t, std::vector<std::int32_t>> by_leader;
  for (const Partition& partition : partitions) by_leader[partition.leader_port].push_back(partition.index);
  for (const auto& [port, indexes] : by_leader) {
    std::string request;
    Writer{request}.int32(-1).int8(0).int32(1).string(options.topic).int32(std::ssize(indexes));
    for (const std::int32_t index : indexes) Writer{request}.int32(index).int64(timestamp);
    const std::string response = Socket{port, options.ca_file}.call(2, 2, request);
    Reader reader{response};
    reader.take(8);   // throttle time, topic count
    reader.string();  // name
    expect("the ListOffsets partition count", reader.int32(), std::ssize(indexes));
    for (std::size_t count = 0; count < indexes.size(); ++count) {
      Partition& partition = partitions.at(static_cast<std::size_t>(reader.int32()));
      if (reader.int16() != 0) return false;
      reader.int64();  // timestamp
      partition.*field = reader.int64();
    }
  }
  return true;
}

}  // namespace

std::vector<Partition> describe_topic(const Options& options) {
  std::vector<Partition> partitions;
  const auto has_leaders = [&] {
    partitions = find_leaders(options);
    return !partitions.empty();
  };
  if (!retry(30, has_leaders)) {
    fail("topic " + options.topic + " does not exist or lacks a leader; create it first");
  }
  const auto is_served = [&] {
    return list_offsets(options, partitions, latest_timestamp, &Partition::end_offset) &&
           list_offsets(options, partitions, earliest_timestamp, &Partition::start_offset);
  };
  if (!retry(120, is_served)) fail("the leaders of " + options.topic + " keep returning errors to ListOffsets");
  return partitions;
}

void verify_end_offsets(const Options& options, const std::vector<Partition>& partitions) {
  std::vector<Partition> reported = partitions;
  std::string problem = "ListOffsets returns an error";
  const auto matches = [&] {
    if (!list_offsets(options, reported, latest_timestamp, &Partition::end_offset)) return false;
    for (std::size_t index = 0; index < partitions.size(); ++index) {
      if (reported[index].end_offset == partitions[index].end_offset) continue;
      problem = "partition " + std::to_string(index) + " ends at offset " + std::to_string(reported[index].end_offset) +
                ", but the acknowledged records end at " + std::to_string(partitions[index].end_offset);
      return false;
    }
    return true;
  };
  // With acks=1 the high watermark may lag.
  if (!(options.acks == 1 ? retry(30, matches) : matches())) fail(problem);
}

std::vector<std::vector<Partition*>> assign_partitions(std::vector<Partition>& partitions, std::size_t connections) {
  std::vector<std::vector<Partition*>> assigned(connections);
  const auto assign = [&](std::size_t connection, Partition& partition) {
    assigned[connection].push_back(&partition);
    ++partition.connections;
  };
  std::map<std::int32_t, std::vector<std::size_t>> by_leader;
  for (std::size_t connection = 0; connection < connections; ++connection) {
    Partition& partition = partitions[connection % partitions.size()];
    assign(connection, partition);
    by_leader[partition.leader_port].push_back(connection);
  }
  std::map<std::int32_t, std::size_t> turn;
  for (std::size_t index = connections; index < partitions.size(); ++index) {
    const std::int32_t port = partitions[index].leader_port;
    const std::vector<std::size_t>& candidates = by_leader[port];
    if (candidates.empty())
      fail("no connection reaches the leader of partition " + std::to_string(index) + "; raise --connections");
    assign(candidates[turn[port]++ % candidates.size()], partitions[index]);
  }
  return assigned;
}

}  // namespace squall::kafka_load
