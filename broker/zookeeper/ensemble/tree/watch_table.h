// Who is to be told of which change, once. A watch belongs to a connection and ends with it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/zookeeper/ensemble/tree/tree.h"
#include "core/base/types.h"

namespace squall::zookeeper {

// A client's connection to this server. Never used again.
using ConnectionId = Strong<struct ClientConnectionIdTag, std::uint64_t>;

class WatchTable {
 public:
  // `data`: of the znode itself, also where there is none; `children`: of its list of children, and its end.
  enum class Kind : std::uint8_t { data, children };

  void add(ConnectionId connection, Kind kind, std::string_view path);
  // Takes off the watches that wait for `event`: who is told of it, each once, in order.
  [[nodiscard]] std::set<ConnectionId> trigger(const ZnodeEvent& event);
  void remove(ConnectionId connection);
  [[nodiscard]] std::size_t size() const;

 private:
  using Watched = std::pair<Kind, std::string>;

  void take(Kind kind, const std::string& path, std::set<ConnectionId>& into);

  std::map<Watched, std::set<ConnectionId>> watched_;
  std::map<ConnectionId, std::set<Watched>> by_connection_;
};

}  // namespace squall::zookeeper
