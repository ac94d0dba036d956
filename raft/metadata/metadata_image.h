// What the cluster looks like at one point of the metadata log: an immutable picture that is shared, never changed.
//
// Only replaying records makes a new one (`ImageBuilder`), on leader and follower alike. Its containers share what two versions
// have in common, so that making the next one costs what changes, and keeping old ones (to go back to what is committed) costs
// nothing but that.
//
// Invariant: the partition index and `reassigning` say the same as the partitions do.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/rare.h"
#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/protocol/messages/metadata_records.h"
#include "raft/metadata/directory_list.h"
#include "raft/metadata/node_list.h"
#include "raft/metadata/partition_image.h"
#include "raft/metadata/partition_index.h"
#include "raft/metadata/persistent_map.h"
#include "raft/metadata/persistent_vector.h"

namespace squall::raft {

using ConfigValues = std::map<std::string, std::string, std::less<>>;

// Invariant: partitions are numbered from 0 without gaps once the records of one operation are replayed.
struct TopicImage {
  std::string name;
  Uuid id;
  PartitionList partitions;

  // Null if there is none.
  [[nodiscard]] const PartitionImage* partition(std::int32_t index) const {
    const bool known = index >= 0 && static_cast<std::size_t>(index) < partitions.size();
    return known ? &partitions[static_cast<std::size_t>(index)] : nullptr;
  }
  bool operator==(const TopicImage&) const = default;
};

struct BrokerEndpointImage {
  std::string listener;
  std::string host;
  std::uint16_t port = 0;
  std::int16_t security_protocol = 0;

  bool operator==(const BrokerEndpointImage&) const = default;
};

// The levels of a feature that a node can work with, both included.
struct SupportedLevels {
  std::int16_t min = 0;
  std::int16_t max = 0;

  [[nodiscard]] bool contains(std::int16_t level) const { return min <= level && level <= max; }
  bool operator==(const SupportedLevels&) const = default;
};
using SupportedFeatures = std::map<std::string, SupportedLevels, std::less<>>;

struct BrokerImage {
  NodeId id;
  std::int64_t epoch = -1;  // the offset of its registration
  Uuid incarnation;
  std::optional<std::string> rack;
  std::vector<BrokerEndpointImage> endpoints;
  std::vector<Uuid> log_dirs;
  bool fenced = true;
  bool in_controlled_shutdown = false;
  SupportedFeatures features;
  std::optional<std::vector<Uuid>> cordoned_log_dirs;  // KIP-1066; nothing until the broker has reported them

  // May lead and be in sync (KIP-841).
  [[nodiscard]] bool is_active() const { return !fenced && !in_controlled_shutdown; }
  // Whether what stands in `directory` can be served (KIP-858). Zero is one that is not known; a broker that registered before
  // there were directories has told of none.
  [[nodiscard]] bool has_online(Uuid directory) const;
  bool operator==(const BrokerImage&) const = default;
};

struct ControllerImage {
  NodeId id;
  Uuid incarnation;
  std::vector<BrokerEndpointImage> endpoints;
  SupportedFeatures features;

  bool operator==(const ControllerImage&) const = default;
};

enum class ConfigResource : std::int8_t { topic = 2, broker = 4, client_metrics = 16, group = 32 };

struct MetadataImage {
  using Topic = std::shared_ptr<const TopicImage>;
  using ConfigName = std::pair<ConfigResource, std::string>;
  template <class Record>
  using Shared = std::shared_ptr<const Record>;

  PersistentMap<std::string, Topic> topics;
  PersistentMap<Uuid, Topic> topics_by_id;
  // Of the names with '.' or '_': with '_' for '.', to the name itself. Kafka allows one of each.
  PersistentMap<std::string, std::string> colliding_names;
  PersistentMap<ConfigName, Shared<ConfigValues>> configs;
  PersistentMap<NodeId, BrokerImage> brokers;
  PersistentMap<NodeId, ControllerImage> controllers;
  PersistentMap<std::string, std::int16_t> features;

  PartitionIndex index;
  PersistentSet<PartitionKey> reassigning;

  // Kept as they came, by what they are found by.
  PersistentMap<Uuid, Shared<protocol::AccessControlEntryRecord>> access_control;
  PersistentMap<std::pair<std::string, std::int8_t>, Shared<protocol::UserScramCredentialRecord>> scram;
  PersistentMap<std::string, Shared<protocol::DelegationTokenRecord>> delegation_tokens;
  // By (entity, key), the entity as text: "type\0length:name\0" of each part in order of types; "type\0\0" for a default.
  PersistentMap<std::pair<std::string, std::string>, Shared<protocol::ClientQuotaRecord>> quotas;

  std::int64_t next_producer_id = 0;
  Offset end_offset{0};  // of the metadata log: all below is in the picture
  // While a metadata transaction is open (KIP-866, KIP-868): what everybody but the controller is still to see.
  std::shared_ptr<const MetadataImage> before_transaction;

  // Null if there is none.
  [[nodiscard]] Topic find(std::string_view name) const;
  [[nodiscard]] Topic find(Uuid id) const;
  [[nodiscard]] const PartitionImage* find(PartitionKey key) const;
  // Empty if nothing is set.
  [[nodiscard]] const ConfigValues& config_of(ConfigResource resource, std::string_view name) const;
  // 0 if it is not finalized.
  [[nodiscard]] std::int16_t feature(std::string_view name) const;
  [[nodiscard]] bool is_active(NodeId broker) const;
};

// What an image of `image` differs in from `other`, or nothing. Compares all there is but `before_transaction`.
[[nodiscard]] std::optional<std::string> difference(const MetadataImage& image, const MetadataImage& other);

// What is wrong with an image, or nothing: the invariants of partitions, brokers and the index. Costs O(partitions).
//
//  - replicas are not empty and differ; ISR, ELR, adding and removing replicas are among them; ISR and ELR do not meet
//  - the leader is in the ISR, or nobody; it is registered and not fenced (KIP-841)
//  - the index and the sets of partitions agree with the partitions
[[nodiscard]] std::optional<std::string> wrong_with(const MetadataImage& image);
// The same of one partition.
[[nodiscard]] std::optional<std::string> wrong_with(const PartitionImage& partition);

}  // namespace squall::raft
