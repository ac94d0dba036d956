// The znodes of Kafka's ZooKeeper mode (3.9): where they are, and what stands in them.
//
// | znode | what it says |
// | --- | --- |
// | /controller | which broker is the controller; gone with its session |
// | /controller_epoch | how many there have been; its version guards every write of a controller |
// | /brokers/ids/ID | a live broker: where it listens; gone with its session |
// | /brokers/topics/T | a topic: its id, and the replicas of each partition |
// | /brokers/topics/T/partitions/P/state | leader, leader epoch, ISR; its version is the partition epoch |
// | /config/topics/T | what is configured for a topic |
// | /config/brokers/ID | dynamic settings of a broker; `<default>`: of all brokers |
// | /config/changes/config_change_N | whose configuration has changed: brokers read it anew |
// | /admin/delete_topics/T | T is to be deleted |
// | /isr_change_notification/isr_change_N | partitions whose leaders have changed the ISR in the state znode themselves |
// | /log_dir_event_notification/log_dir_event_N | a broker has lost a log directory |
// | /cluster/id | the cluster's id, from its first broker |
// | /latest_producer_id_block | which producer ids were given out last, and to which broker |
//
// All are JSON, but for the epoch, which is a number in plain text. Readers skip members that they do not know, and take
// nothing that is malformed: nullopt.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/zookeeper/controller/types.h"
#include "core/base/bytes.h"
#include "core/base/time.h"

namespace squall::zookeeper {

inline constexpr std::string_view controller_path = "/controller";
inline constexpr std::string_view controller_epoch_path = "/controller_epoch";
inline constexpr std::string_view broker_ids_path = "/brokers/ids";
inline constexpr std::string_view topics_path = "/brokers/topics";
inline constexpr std::string_view topic_configs_path = "/config/topics";
inline constexpr std::string_view broker_configs_path = "/config/brokers";
inline constexpr std::string_view default_entity = "<default>";
inline constexpr std::string_view config_changes_path = "/config/changes";
inline constexpr std::string_view delete_topics_path = "/admin/delete_topics";
inline constexpr std::string_view isr_changes_path = "/isr_change_notification";
inline constexpr std::string_view log_dir_events_path = "/log_dir_event_notification";
inline constexpr std::string_view cluster_path = "/cluster";
inline constexpr std::string_view cluster_id_path = "/cluster/id";
inline constexpr std::string_view producer_ids_path = "/latest_producer_id_block";

// What is there before the first broker registers: parents first, and last where it does. Who can register finds all the
// others, though another broker is making them.
[[nodiscard]] std::span<const std::string_view> persistent_paths();

[[nodiscard]] std::string child_path(std::string_view parent, std::string_view name);
[[nodiscard]] std::string broker_path(NodeId broker);
[[nodiscard]] std::string topic_path(std::string_view topic);
[[nodiscard]] std::string partitions_path(std::string_view topic);
[[nodiscard]] std::string partition_path(std::string_view topic, PartitionIndex partition);
[[nodiscard]] std::string state_path(std::string_view topic, PartitionIndex partition);
// What stands below `parent`: "x" for /a/x; empty if `path` is not its child.
[[nodiscard]] std::string_view child_of(std::string_view parent, std::string_view path);

// A whole number, and nothing else: an id in a path, or an epoch.
[[nodiscard]] std::optional<std::int32_t> parse_number(std::string_view text);

[[nodiscard]] ByteBuffer encode_controller(NodeId broker, WallTime now);
[[nodiscard]] std::optional<NodeId> decode_controller(ByteView bytes);

[[nodiscard]] ByteBuffer encode_controller_epoch(ControllerEpoch epoch);
[[nodiscard]] std::optional<ControllerEpoch> decode_controller_epoch(ByteView bytes);

// Versions 1 to 5 are read, 5 is written.
[[nodiscard]] ByteBuffer encode_broker(const BrokerRegistration& broker, WallTime now);
[[nodiscard]] std::optional<BrokerRegistration> decode_broker(ByteView bytes);

// Partitions are numbered from 0 without a gap, each has a replica, and the topic has an id, as since Kafka 2.8.
[[nodiscard]] ByteBuffer encode_topic(const TopicAssignment& topic);
[[nodiscard]] std::optional<TopicAssignment> decode_topic(ByteView bytes);

// Without the partition epoch: that is the znode's version.
// `isr_broker_epoch` is the newest broker epoch that the writer knew among the ISR members. Kafka ignores that key.
[[nodiscard]] ByteBuffer encode_state(const LeaderAndIsr& state, std::optional<Zxid> isr_broker_epoch = std::nullopt);
[[nodiscard]] std::optional<LeaderAndIsr> decode_state(ByteView bytes, std::int32_t version);
struct StoredState {
  std::optional<LeaderAndIsr> state;  // empty if the znode cannot be parsed
  Zxid registrations_seen{};          // the writer did not know of an ISR member's registration after this
};
[[nodiscard]] StoredState decode_stored_state(ByteView bytes, std::int32_t version, Zxid modified);

[[nodiscard]] ByteBuffer encode_partitions(std::span<const PartitionName> partitions);
[[nodiscard]] std::optional<std::vector<PartitionName>> decode_partitions(ByteView bytes);

// That a log directory of `broker` has failed. Of the events Kafka has only this one.
[[nodiscard]] ByteBuffer encode_log_dir_event(NodeId broker);
[[nodiscard]] std::optional<NodeId> decode_log_dir_event(ByteView bytes);

using ConfigMap = std::map<std::string, std::string, std::less<>>;
[[nodiscard]] ByteBuffer encode_config(const ConfigMap& config);
[[nodiscard]] std::optional<ConfigMap> decode_config(ByteView bytes);

// That the configuration of `name` has changed; nothing if the entity is not of `type` ("topics" or "brokers").
[[nodiscard]] ByteBuffer encode_config_change(std::string_view name, std::string_view type = "topics");
[[nodiscard]] std::optional<std::string> decode_config_change(ByteView bytes, std::string_view type = "topics");

[[nodiscard]] ByteBuffer encode_cluster_id(std::string_view id);
[[nodiscard]] std::optional<std::string> decode_cluster_id(ByteView bytes);

// Ids from `first` to `last`, both included.
struct ProducerIdBlock {
  NodeId broker;
  std::int64_t first = 0;
  std::int64_t last = -1;
  bool operator==(const ProducerIdBlock&) const = default;
};
[[nodiscard]] ByteBuffer encode_producer_ids(const ProducerIdBlock& block);
[[nodiscard]] std::optional<ProducerIdBlock> decode_producer_ids(ByteView bytes);

}  // namespace squall::zookeeper
