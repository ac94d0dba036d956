#include "zookeeper/controller/znodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "zookeeper/controller/json.h"

namespace squall::zookeeper {
namespace {

ByteBuffer to_buffer(std::string_view text) {
  const ByteView bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

void append_ids(std::string& out, const Nodes& nodes) {
  out.push_back('[');
  for (std::size_t i = 0; i < nodes.size(); ++i) fmt::format_to(std::back_inserter(out), "{}{}", i == 0 ? "" : ",", nodes[i]);
  out.push_back(']');
}

Nodes read_ids(JsonReader& reader) {
  Nodes nodes;
  reader.array([&] { nodes.emplace_back(reader.integer_of<std::int32_t>()); });
  return nodes;
}

// `"NAME":{"0":[1,2],...}` of those partitions whose list is not empty, or of all.
void append_replicas(std::string& out, std::string_view name, const TopicAssignment& topic, Nodes Assignment::* member,
                     bool all) {
  fmt::format_to(std::back_inserter(out), "\"{}\":{{", name);
  bool first = true;
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    const Nodes& nodes = topic.partitions[i].*member;
    if (!all && nodes.empty()) continue;
    fmt::format_to(std::back_inserter(out), "{}\"{}\":", std::exchange(first, false) ? "" : ",", i);
    append_ids(out, nodes);
  }
  out.push_back('}');
}

using ReplicasByPartition = std::map<std::int32_t, Nodes>;

ReplicasByPartition read_replicas(JsonReader& reader) {
  ReplicasByPartition found;
  reader.object([&](std::string_view key) {
    const std::optional<std::int32_t> index = parse_number(key);
    Nodes nodes = read_ids(reader);
    if (!index || *index < 0 || !found.emplace(*index, std::move(nodes)).second) reader.fail();
  });
  return found;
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
  return to_buffer(
      fmt::format(R"({{"version":2,"brokerid":{},"timestamp":"{}","kraftControllerEpoch":-1}})", broker, to_ms(now)));
}

std::optional<NodeId> decode_controller(ByteView bytes) {
  JsonReader reader{as_text(bytes)};
  std::optional<NodeId> broker;
  reader.object([&](std::string_view key) {
    if (key == "brokerid") {
      broker = NodeId{reader.integer_of<std::int32_t>()};
    } else {
      reader.skip();
    }
  });
  return reader.complete() ? broker : std::nullopt;
}

ByteBuffer encode_controller_epoch(ControllerEpoch epoch) { return to_buffer(fmt::format("{}", epoch)); }

std::optional<ControllerEpoch> decode_controller_epoch(ByteView bytes) {
  const std::optional<std::int32_t> epoch = parse_number(as_text(bytes));
  return epoch ? std::optional{ControllerEpoch{*epoch}} : std::nullopt;
}

ByteBuffer encode_topic(const TopicAssignment& topic) {
  std::string out = fmt::format(R"({{"version":3,"topic_id":"{}",)", topic.id.to_string());
  append_replicas(out, "partitions", topic, &Assignment::replicas, true);
  out.push_back(',');
  append_replicas(out, "adding_replicas", topic, &Assignment::adding, false);
  out.push_back(',');
  append_replicas(out, "removing_replicas", topic, &Assignment::removing, false);
  out.push_back('}');
  return to_buffer(out);
}

std::optional<TopicAssignment> decode_topic(ByteView bytes) {
  JsonReader reader{as_text(bytes)};
  TopicAssignment topic;
  ReplicasByPartition replicas, adding, removing;
  reader.object([&](std::string_view key) {
    if (key == "topic_id") {
      topic.id = Uuid::parse(reader.string()).value_or(Uuid{});
    } else if (key == "partitions") {
      replicas = read_replicas(reader);
    } else if (key == "adding_replicas") {
      adding = read_replicas(reader);
    } else if (key == "removing_replicas") {
      removing = read_replicas(reader);
    } else {
      reader.skip();
    }
  });
  if (!reader.complete() || topic.id.is_zero()) return std::nullopt;
  topic.partitions.resize(replicas.size());
  const bool fits = take_over(std::move(replicas), topic.partitions, &Assignment::replicas) &&
                    take_over(std::move(adding), topic.partitions, &Assignment::adding) &&
                    take_over(std::move(removing), topic.partitions, &Assignment::removing);
  const bool placed = std::ranges::none_of(topic.partitions, [](const Assignment& a) { return a.replicas.empty(); });
  return fits && placed ? std::optional{std::move(topic)} : std::nullopt;
}

ByteBuffer encode_state(const LeaderAndIsr& state) {
  std::string out = fmt::format(R"({{"version":1,"leader":{},"leader_epoch":{},"controller_epoch":{},"isr":)", state.leader,
                                state.leader_epoch, state.controller_epoch);
  append_ids(out, state.in_sync);
  if (state.recovery != LeaderRecovery::recovered) {
    fmt::format_to(std::back_inserter(out), ",\"leader_recovery_state\":{}", static_cast<int>(state.recovery));
  }
  out.push_back('}');
  return to_buffer(out);
}

std::optional<LeaderAndIsr> decode_state(ByteView bytes, std::int32_t version) {
  JsonReader reader{as_text(bytes)};
  LeaderAndIsr state;
  state.partition_epoch = version;
  int found = 0;
  reader.object([&](std::string_view key) {
    if (key == "leader") {
      state.leader = NodeId{reader.integer_of<std::int32_t>()};
    } else if (key == "leader_epoch") {
      state.leader_epoch = LeaderEpoch{reader.integer_of<std::int32_t>()};
    } else if (key == "controller_epoch") {
      state.controller_epoch = ControllerEpoch{reader.integer_of<std::int32_t>()};
    } else if (key == "isr") {
      state.in_sync = read_ids(reader);
    } else {
      if (key == "leader_recovery_state") {
        state.recovery = reader.integer() == 1 ? LeaderRecovery::recovering : LeaderRecovery::recovered;
      } else {
        reader.skip();
      }
      return;
    }
    ++found;
  });
  return reader.complete() && found == 4 ? std::optional{std::move(state)} : std::nullopt;
}

ByteBuffer encode_partitions(std::span<const PartitionName> partitions) {
  std::string out = R"({"version":1,"partitions":[)";
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    out += i == 0 ? R"({"topic":)" : R"(,{"topic":)";
    append_json_string(out, partitions[i].topic);
    fmt::format_to(std::back_inserter(out), ",\"partition\":{}}}", partitions[i].partition);
  }
  out += "]}";
  return to_buffer(out);
}

std::optional<std::vector<PartitionName>> decode_partitions(ByteView bytes) {
  JsonReader reader{as_text(bytes)};
  std::vector<PartitionName> found;
  reader.object([&](std::string_view key) {
    if (key != "partitions") return reader.skip();
    reader.array([&] {
      PartitionName& name = found.emplace_back();
      reader.object([&](std::string_view member) {
        if (member == "topic") {
          name.topic = reader.string();
        } else if (member == "partition") {
          name.partition = PartitionIndex{reader.integer_of<std::int32_t>()};
        } else {
          reader.skip();
        }
      });
    });
  });
  return reader.complete() ? std::optional{std::move(found)} : std::nullopt;
}

ByteBuffer encode_log_dir_event(NodeId broker) {
  return to_buffer(fmt::format(R"({{"version":1,"broker":{},"event":1}})", broker));
}

std::optional<NodeId> decode_log_dir_event(ByteView bytes) {
  JsonReader reader{as_text(bytes)};
  std::optional<NodeId> broker;
  reader.object([&](std::string_view key) {
    if (key == "broker") {
      broker = NodeId{reader.integer_of<std::int32_t>()};
    } else {
      reader.skip();
    }
  });
  return reader.complete() ? broker : std::nullopt;
}

ByteBuffer encode_config(const ConfigMap& config) {
  std::string out = R"({"version":1,"config":{)";
  bool first = true;
  for (const auto& [key, value] : config) {
    if (!std::exchange(first, false)) out.push_back(',');
    append_json_string(out, key);
    out.push_back(':');
    append_json_string(out, value);
  }
  out += "}}";
  return to_buffer(out);
}

std::optional<ConfigMap> decode_config(ByteView bytes) {
  JsonReader reader{as_text(bytes)};
  ConfigMap config;
  reader.object([&](std::string_view key) {
    if (key != "config") return reader.skip();
    reader.object([&](std::string_view name) { config.insert_or_assign(std::string{name}, reader.string()); });
  });
  return reader.complete() ? std::optional{std::move(config)} : std::nullopt;
}

ByteBuffer encode_config_change(std::string_view name, std::string_view type) {
  std::string out = R"({"version":2,"entity_path":)";
  append_json_string(out, fmt::format("{}/{}", type, name));
  out.push_back('}');
  return to_buffer(out);
}

std::optional<std::string> decode_config_change(ByteView bytes, std::string_view type) {
  JsonReader reader{as_text(bytes)};
  std::string entity;
  reader.object([&](std::string_view key) {
    if (key == "entity_path") {
      entity = reader.string();
    } else {
      reader.skip();
    }
  });
  const std::string_view name = child_of(type, entity);
  return reader.complete() && !name.empty() ? std::optional{std::string{name}} : std::nullopt;
}

ByteBuffer encode_cluster_id(std::string_view id) {
  std::string out = R"({"version":"1","id":)";
  append_json_string(out, id);
  out.push_back('}');
  return to_buffer(out);
}

std::optional<std::string> decode_cluster_id(ByteView bytes) {
  JsonReader reader{as_text(bytes)};
  std::optional<std::string> id;
  reader.object([&](std::string_view key) {
    if (key == "id") {
      id = reader.string();
    } else {
      reader.skip();
    }
  });
  return reader.complete() ? id : std::nullopt;
}

ByteBuffer encode_producer_ids(const ProducerIdBlock& block) {
  return to_buffer(
      fmt::format(R"({{"version":1,"broker":{},"block_start":"{}","block_end":"{}"}})", block.broker, block.first, block.last));
}

std::optional<ProducerIdBlock> decode_producer_ids(ByteView bytes) {
  JsonReader reader{as_text(bytes)};
  ProducerIdBlock block;
  // Numbers in quotes.
  const auto quoted = [&reader] {
    const std::string text = reader.string();
    JsonReader number{text};
    const std::int64_t value = number.integer();
    if (!number.complete()) reader.fail();
    return value;
  };
  reader.object([&](std::string_view key) {
    if (key == "broker") {
      block.broker = NodeId{reader.integer_of<std::int32_t>()};
    } else if (key == "block_start") {
      block.first = quoted();
    } else if (key == "block_end") {
      block.last = quoted();
    } else {
      reader.skip();
    }
  });
  return reader.complete() ? std::optional{block} : std::nullopt;
}

}  // namespace squall::zookeeper
