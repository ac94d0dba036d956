#include "broker/zookeeper/controller/znodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "broker/zookeeper/controller/json.h"

namespace squall::zookeeper {
namespace {

ByteBuffer to_buffer(std::string_view text) {
  const ByteView bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

Nodes read_ids(ZnodeReader& reader, JsonView ids) {
  Nodes nodes;
  for (const JsonView id : reader.elements(ids)) nodes.emplace_back(reader.integer<std::int32_t>(id));
  return nodes;
}

// `{"0":[1,2],...}` of those partitions whose list is not empty, or of all.
Json replicas_json(const TopicAssignment& topic, Nodes Assignment::* member, bool all) {
  Json replicas = Json::object();
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    const Nodes& nodes = topic.partitions[i].*member;
    if (all || !nodes.empty()) replicas.add(std::to_string(i), Json::array(nodes));
  }
  return replicas;
}

using ReplicasByPartition = std::map<std::int32_t, Nodes>;

ReplicasByPartition read_replicas(ZnodeReader& reader, std::string_view name) {
  ReplicasByPartition found;
  for (const auto& [key, ids] : reader.members(reader[name])) {
    const std::optional<std::int32_t> index = parse_number(key);
    if (!index || *index < 0 || !found.emplace(*index, read_ids(reader, ids)).second) reader.fail();
  }
  return found;
}

std::optional<NodeId> decode_node_member(ByteView bytes, std::string_view key) {
  ZnodeReader reader{bytes};
  const NodeId node{reader.integer<std::int32_t>(reader[key])};
  return reader.ok() ? std::optional{node} : std::nullopt;
}

bool take_over(ReplicasByPartition found, std::vector<Assignment>& partitions, Nodes Assignment::* member) {
  for (auto& [index, nodes] : found) {
    if (static_cast<std::size_t>(index) >= partitions.size()) return false;
    partitions[static_cast<std::size_t>(index)].*member = std::move(nodes);
  }
  return true;
}

}  // namespace

std::span<const std::string_view> persistent_paths() {
  static constexpr std::array paths = std::to_array<std::string_view>({
      "/admin",
      "/admin/delete_topics",
      "/brokers",
      "/brokers/seqid",
      "/brokers/topics",
      "/config",
      "/config/brokers",
      "/config/changes",
      "/config/clients",
      "/config/ips",
      "/config/topics",
      "/config/users",
      "/consumers",
      "/isr_change_notification",
      "/latest_producer_id_block",
      "/log_dir_event_notification",
      "/brokers/ids",
  });
  return paths;
}

std::string child_path(std::string_view parent, std::string_view name) { return fmt::format("{}/{}", parent, name); }
std::string broker_path(NodeId broker) { return fmt::format("{}/{}", broker_ids_path, broker); }
std::string topic_path(std::string_view topic) { return child_path(topics_path, topic); }
std::string partitions_path(std::string_view topic) { return fmt::format("{}/{}/partitions", topics_path, topic); }
std::string partition_path(std::string_view topic, PartitionIndex partition) {
  return fmt::format("{}/{}/partitions/{}", topics_path, topic, partition);
}
std::string state_path(std::string_view topic, PartitionIndex partition) {
  return fmt::format("{}/{}/partitions/{}/state", topics_path, topic, partition);
}

std::string_view child_of(std::string_view parent, std::string_view path) {
  if (!path.starts_with(parent) || path.size() < parent.size() + 2 || path[parent.size()] != '/') return {};
  const std::string_view name = path.substr(parent.size() + 1);
  return name.find('/') == std::string_view::npos ? name : std::string_view{};
}

std::optional<std::int32_t> parse_number(std::string_view text) {
  std::int32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

ByteBuffer encode_controller(NodeId broker, WallTime now) {
  return znode_bytes(Json::object(
      {{"version", 2}, {"brokerid", broker}, {"timestamp", std::to_string(to_ms(now))}, {"kraftControllerEpoch", -1}}));
}

std::optional<NodeId> decode_controller(ByteView bytes) { return decode_node_member(bytes, "brokerid"); }

ByteBuffer encode_controller_epoch(ControllerEpoch epoch) { return to_buffer(fmt::format("{}", epoch)); }

std::optional<ControllerEpoch> decode_controller_epoch(ByteView bytes) {
  const std::optional<std::int32_t> epoch = parse_number(as_text(bytes));
  return epoch ? std::optional{ControllerEpoch{*epoch}} : std::nullopt;
}

ByteBuffer encode_topic(const TopicAssignment& topic) {
  return znode_bytes(Json::object({{"version", 3},
                                   {"topic_id", topic.id.to_string()},
                                   {"partitions", replicas_json(topic, &Assignment::replicas, true)},
                                   {"adding_replicas", replicas_json(topic, &Assignment::adding, false)},
                                   {"removing_replicas", replicas_json(topic, &Assignment::removing, false)}}));
}

std::optional<TopicAssignment> decode_topic(ByteView bytes) {
  ZnodeReader reader{bytes};
  TopicAssignment topic;
  topic.id = Uuid::parse(reader.string(reader["topic_id"])).value_or(Uuid{});
  ReplicasByPartition replicas = read_replicas(reader, "partitions");
  ReplicasByPartition adding = read_replicas(reader, "adding_replicas");
  ReplicasByPartition removing = read_replicas(reader, "removing_replicas");
  if (!reader.ok() || topic.id.is_zero()) return std::nullopt;
  topic.partitions.resize(replicas.size());
  const bool fits = take_over(std::move(replicas), topic.partitions, &Assignment::replicas) &&
                    take_over(std::move(adding), topic.partitions, &Assignment::adding) &&
                    take_over(std::move(removing), topic.partitions, &Assignment::removing);
  const bool placed = std::ranges::none_of(topic.partitions, [](const Assignment& a) { return a.replicas.empty(); });
  return fits && placed ? std::optional{std::move(topic)} : std::nullopt;
}

ByteBuffer encode_state(const LeaderAndIsr& state, std::optional<Zxid> isr_broker_epoch) {
  Json json = Json::object({{"version", 1},
                            {"leader", state.leader},
                            {"leader_epoch", state.leader_epoch},
                            {"controller_epoch", state.controller_epoch},
                            {"isr", Json::array(state.in_sync)}});
  if (state.recovery != LeaderRecovery::recovered) json.add("leader_recovery_state", static_cast<int>(state.recovery));
  if (isr_broker_epoch) json.add("isr_broker_epoch", isr_broker_epoch->value());
  return znode_bytes(json);
}

std::optional<LeaderAndIsr> decode_state(ByteView bytes, std::int32_t version) {
  return decode_stored_state(bytes, version, Zxid{}).state;
}

StoredState decode_stored_state(ByteView bytes, std::int32_t version, Zxid modified) {
  ZnodeReader reader{bytes};
  LeaderAndIsr state;
  state.partition_epoch = version;
  state.leader = NodeId{reader.integer<std::int32_t>(reader["leader"])};
  state.leader_epoch = LeaderEpoch{reader.integer<std::int32_t>(reader["leader_epoch"])};
  state.controller_epoch = ControllerEpoch{reader.integer<std::int32_t>(reader["controller_epoch"])};
  const JsonView in_sync = reader["isr"];
  state.in_sync = read_ids(reader, in_sync);
  const JsonView recovery = reader["leader_recovery_state"];
  if (recovery.exists() && reader.integer<std::int64_t>(recovery) == 1) state.recovery = LeaderRecovery::recovering;
  if (!reader.ok() || !in_sync.exists()) return {.state = std::nullopt, .registrations_seen = modified};
  const Zxid seen{reader["isr_broker_epoch"].integer().value_or(modified.value())};
  return {.state = std::move(state), .registrations_seen = std::min(seen, modified)};
}

ByteBuffer encode_partitions(std::span<const PartitionName> partitions) {
  const auto to_json = [](const PartitionName& name) {
    return Json::object({{"topic", name.topic}, {"partition", name.partition}});
  };
  return znode_bytes(Json::object({{"version", 1}, {"partitions", Json::array(partitions, to_json)}}));
}

std::optional<std::vector<PartitionName>> decode_partitions(ByteView bytes) {
  ZnodeReader reader{bytes};
  std::vector<PartitionName> found;
  for (const JsonView element : reader.elements(reader["partitions"])) {
    PartitionName& name = found.emplace_back();
    for (const auto& [key, value] : reader.members(element)) {
      if (key == "topic") name.topic = reader.string(value);
      if (key == "partition") name.partition = PartitionIndex{reader.integer<std::int32_t>(value)};
    }
  }
  return reader.ok() ? std::optional{std::move(found)} : std::nullopt;
}

ByteBuffer encode_log_dir_event(NodeId broker) {
  return znode_bytes(Json::object({{"version", 1}, {"broker", broker}, {"event", 1}}));
}

std::optional<NodeId> decode_log_dir_event(ByteView bytes) { return decode_node_member(bytes, "broker"); }

ByteBuffer encode_config(const ConfigMap& config) {
  Json values = Json::object();
  for (const auto& [key, value] : config) values.add(key, value);
  return znode_bytes(Json::object({{"version", 1}, {"config", std::move(values)}}));
}

std::optional<ConfigMap> decode_config(ByteView bytes) {
  ZnodeReader reader{bytes};
  ConfigMap config;
  for (const auto& [key, value] : reader.members(reader["config"]))
    config.insert_or_assign(std::string{key}, reader.string(value));
  return reader.ok() ? std::optional{std::move(config)} : std::nullopt;
}

ByteBuffer encode_config_change(std::string_view name, std::string_view type) {
  return znode_bytes(Json::object({{"version", 2}, {"entity_path", child_path(type, name)}}));
}

std::optional<std::string> decode_config_change(ByteView bytes, std::string_view type) {
  ZnodeReader reader{bytes};
  const std::string entity = reader.string(reader["entity_path"]);
  const std::string_view name = child_of(type, entity);
  return reader.ok() && !name.empty() ? std::optional{std::string{name}} : std::nullopt;
}

ByteBuffer encode_cluster_id(std::string_view id) { return znode_bytes(Json::object({{"version", "1"}, {"id", id}})); }

std::optional<std::string> decode_cluster_id(ByteView bytes) {
  ZnodeReader reader{bytes};
  std::string id = reader.string(reader["id"]);
  return reader.ok() ? std::optional{std::move(id)} : std::nullopt;
}

ByteBuffer encode_producer_ids(const ProducerIdBlock& block) {
  return znode_bytes(Json::object({{"version", 1},
                                   {"broker", block.broker},
                                   {"block_start", fmt::to_string(block.first)},
                                   {"block_end", fmt::to_string(block.last)}}));
}

std::optional<ProducerIdBlock> decode_producer_ids(ByteView bytes) {
  ZnodeReader reader{bytes};
  ProducerIdBlock block;
  // Numbers in quotes.
  const auto quoted = [&reader](JsonView text) {
    return reader.integer<std::int64_t>(Json::parse(reader.string(text)).value_or(Json{}));
  };
  if (reader["broker"].exists()) block.broker = NodeId{reader.integer<std::int32_t>(reader["broker"])};
  if (reader["block_start"].exists()) block.first = quoted(reader["block_start"]);
  if (reader["block_end"].exists()) block.last = quoted(reader["block_end"]);
  return reader.ok() ? std::optional{block} : std::nullopt;
}

}  // namespace squall::zookeeper
