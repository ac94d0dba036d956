// What the znode controller knows of partitions and brokers, as the znodes say it.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/zookeeper/wire/types.h"
#include "core/base/types.h"
#include "core/base/uuid.h"

namespace squall::zookeeper {

// Counts the controllers of a cluster: what stands in /controller_epoch.
using ControllerEpoch = Strong<struct ControllerEpochTag, std::int32_t>;
// A topic as one controller numbers it: topics of one name that follow each other have different numbers.
using TopicNumber = Strong<struct TopicNumberTag, std::uint32_t>;

using Nodes = std::vector<NodeId>;

struct PartitionRef {
  TopicNumber topic;
  PartitionIndex partition;
  auto operator<=>(const PartitionRef&) const = default;
};

struct PartitionName {
  std::string topic;
  PartitionIndex partition;
  auto operator<=>(const PartitionName&) const = default;
};

// Whether the leader was elected outside the ISR, and has not yet said that it is done with what that needs (KIP-704).
enum class LeaderRecovery : std::int8_t { recovered = 0, recovering = 1 };

// What stands in a partition's `state` znode, and the version of that znode, which is the partition epoch.
// Invariant: the leader is in the ISR, or there is none.
struct LeaderAndIsr {
  NodeId leader = no_node;
  LeaderEpoch leader_epoch{0};
  ControllerEpoch controller_epoch{0};  // of who wrote it last
  LeaderRecovery recovery = LeaderRecovery::recovered;
  std::int32_t partition_epoch = 0;
  Nodes in_sync;
  bool operator==(const LeaderAndIsr&) const = default;
};

// Where a partition's replicas are to be. `adding` and `removing` are parts of `replicas`.
struct Assignment {
  Nodes replicas;
  Nodes adding;
  Nodes removing;
  bool operator==(const Assignment&) const = default;
};

struct Endpoint {
  std::string listener;
  std::string host;
  std::uint16_t port = 0;
  std::int16_t security_protocol = 0;  // PLAINTEXT
  bool operator==(const Endpoint&) const = default;
};

// What a broker says of itself in its znode, which lives as long as its session.
struct BrokerRegistration {
  std::vector<Endpoint> endpoints;
  std::optional<std::string> rack;
  Uuid incarnation{};  // with which a migrating broker registers in the KRaft quorum; otherwise zero
  bool operator==(const BrokerRegistration&) const = default;
};

struct TopicAssignment {
  Uuid id;
  std::vector<Assignment> partitions;  // by index
  bool operator==(const TopicAssignment&) const = default;
};

}  // namespace squall::zookeeper
