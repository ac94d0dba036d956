#include "broker/control/placement_record.h"

#include <fmt/format.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/crc32c.h"
#include "core/base/json.h"
#include "core/log/files.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace {

constexpr std::string_view placement_file_name = "replica-placements";

Json directory_paths_json(const std::map<Uuid, std::string>& paths) {
  Json object = Json::object();
  for (const auto& [id, path] : paths) object.add(id.to_string(), path);
  return object;
}

}  // namespace

std::string encode_placements(const PlacementRecord& record) {
  std::map<std::pair<Uuid, PlacementRecord::Replica>, std::vector<std::int32_t>> groups;
  for (const auto& [key, replica] : record.replicas) groups[{key.topic, replica}].push_back(key.partition);
  Json replicas = Json::array();
  for (const auto& [group, partitions] : groups) {
    replicas.push_back(Json::object({{"topic_id", group.first.to_string()},
                                     {"partitions", Json::array(partitions)},
                                     {"directory", group.second.directory.to_string()},
                                     {"listed_in", group.second.listed_in.to_string()}}));
  }
  Json object = Json::object({{"version", 0},
                              {"directories", directory_paths_json(record.directories)},
                              {"missing", directory_paths_json(record.missing)},
                              {"replicas", std::move(replicas)}});
  const std::uint32_t checksum = crc32c(as_bytes(object.dump()));
  object.add("crc32c", checksum);
  return object.dump();
}

std::optional<PlacementRecord> decode_placements(std::string_view text) {
  const auto parsed = Json::parse(text);
  if (!parsed) return std::nullopt;
  const JsonView& object = *parsed;
  const auto id = [](std::optional<std::string_view> value) { return Uuid::parse(value.value_or("")).value_or(Uuid{}); };
  PlacementRecord record;
  for (const auto& [key, path] : object["directories"].members()) record.directories[id(key)] = path.string().value_or("");
  for (const auto& [key, path] : object["missing"].members()) record.missing[id(key)] = path.string().value_or("");
  for (const JsonView group : object["replicas"].elements()) {
    for (const JsonView partition : group["partitions"].elements()) {
      const raft::PartitionKey key{id(group["topic_id"].string()), static_cast<std::int32_t>(partition.integer().value_or(0))};
      record.replicas[key] = {.directory = id(group["directory"].string()), .listed_in = id(group["listed_in"].string())};
    }
  }
  // This checks the version, the types and the checksum.
  if (encode_placements(record) != text) return std::nullopt;
  return record;
}

PlacementRecord read_placement_file(runtime::World& world, const std::string& dir) {
  const auto bytes = log::read_file(world, fmt::format("{}/{}", dir, placement_file_name)).value_or(ByteBuffer{});
  if (!bytes) return {};
  if (auto record = decode_placements(as_text(*bytes))) return *std::move(record);
  world.emit(runtime::EventName::checkpoint_ignored, {{"dir", dir}, {"file", placement_file_name}});
  return {};
}

bool write_placement_file(runtime::World& world, const std::string& dir, const PlacementRecord& record) {
  const std::string path = fmt::format("{}/{}", dir, placement_file_name);
  return log::write_file_atomically(world, path, as_bytes(encode_placements(record))).has_value();
}

}  // namespace squall::broker
