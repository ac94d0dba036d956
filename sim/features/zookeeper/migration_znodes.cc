#include "sim/features/zookeeper/migration_znodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "core/base/json.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster.h"

namespace squall::scenarios {

MigrationZnodes read_migration_znodes(const ZnodeClients& clients) {
  auto znodes = read_znodes(clients, clients.cluster.control_world(), {"/cluster/id", "/controller", "/migration"});
  const auto json_of = [&](const char* path) { return Json::parse(znodes[path]).value_or(Json{}); };
  const Json cluster = json_of("/cluster/id");
  const Json controller = json_of("/controller");
  const Json migration = json_of("/migration");
  return {.cluster_id = std::string{cluster["id"].string().value_or("")},
          .is_claimed = controller["kraftControllerEpoch"].integer().value_or(-1) >= 0,
          .is_copied = migration["kraft_metadata_offset"].integer().value_or(-1) >= 0};
}

std::optional<std::string> find_change_missing_in_zookeeper(const ZnodeClients& clients) {
  const auto image = clients.cluster.newest_image();
  if (image == nullptr) return std::nullopt;
  runtime::World& world = clients.cluster.control_world();
  const std::vector<std::string> topics = list_znodes(clients, world, "/brokers/topics");
  for (const std::string& name : topics) {
    if (image->find(name) == nullptr) return fmt::format("the deletion of the topic \"{}\"", name);
  }
  for (const auto& [name, topic] : image->topics) {
    if (std::ranges::count(topics, name) == 0) return fmt::format("the topic \"{}\"", name);
    std::vector<std::string> paths;
    paths.reserve(topic->partitions.size());
    for (std::size_t index = 0; index < topic->partitions.size(); ++index)
      paths.push_back(fmt::format("/brokers/topics/{}/partitions/{}/state", name, index));
    auto states = read_znodes(clients, world, paths);
    for (std::size_t index = 0; index < paths.size(); ++index) {
      const Json state = Json::parse(states[paths[index]]).value_or(Json{});
      const std::int64_t epoch = topic->partitions[index].leader_epoch.value();
      if (state["leader_epoch"].integer().value_or(-1) < epoch)
        return fmt::format("leader epoch {} of {}/{}", epoch, name, index);
    }
  }
  return std::nullopt;
}

}  // namespace squall::scenarios
