// One node of the tree. Shared with images of it that are being written or sent: whoever changes one that is shared changes a
// copy.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/zookeeper/wire/types.h"
#include "core/base/rare.h"

namespace squall::zookeeper {

// Nothing: everybody may do everything, which is what nearly all znodes say.
using AccessList = Rare<std::optional<std::vector<Acl>>>;
[[nodiscard]] AccessList access_list(std::vector<Acl> acl);
[[nodiscard]] std::vector<Acl> acl_of(const AccessList& acl);

enum class Permission : std::int32_t { read = 1, write = 2, create = 4, remove = 8, admin = 16 };
[[nodiscard]] bool permits(const AccessList& acl, Permission permission);

struct Znode {
  std::string path;
  Data data;
  AccessList acl;
  Stat stat;

  void hold(Data its_data) {
    data = std::move(its_data);
    stat.data_length = data ? static_cast<std::int32_t>(data->size()) : 0;
  }
  // Children that it ever had. Numbers sequential ones; what clients see (cversion) counts those removed, too.
  [[nodiscard]] std::int32_t creates() const { return (stat.children_version + stat.children) / 2; }
  void count(std::int32_t children, std::int32_t creates) {
    stat.children = children;
    stat.children_version = 2 * creates - children;
  }
};

}  // namespace squall::zookeeper
