// Names of znodes: "/", or names that each follow a slash.
#pragma once

#include <string_view>

namespace squall::zookeeper {

// Whether a znode may have this path, by the rules of ZooKeeper's PathUtils. `path` is UTF-8.
[[nodiscard]] bool is_valid_path(std::string_view path);

// Where a znode stands: the root has no name and, like those right below it, the parent "".
struct Place {
  std::string_view parent;
  std::string_view name;
  bool operator==(const Place&) const = default;
};
// Of a path with a slash in it.
[[nodiscard]] Place place_of(std::string_view path);
// The path of the parent of a znode that is not the root.
[[nodiscard]] std::string_view parent_of(std::string_view path);

}  // namespace squall::zookeeper
