#include "broker/zookeeper/ensemble/tree/watch_table.h"

namespace squall::zookeeper {

void WatchTable::add(ConnectionId connection, Kind kind, std::string_view path) {
  const Watched watched{kind, path};
  watched_[watched].insert(connection);
  by_connection_[connection].insert(watched);
}

void WatchTable::take(Kind kind, const std::string& path, std::set<ConnectionId>& into) {
  const auto found = watched_.extract(Watched{kind, path});
  if (found.empty()) return;
  for (const ConnectionId connection : found.mapped()) {
    const auto own = by_connection_.find(connection);
    own->second.erase(found.key());
    if (own->second.empty()) by_connection_.erase(own);
  }
  into.insert(found.mapped().begin(), found.mapped().end());
}

std::set<ConnectionId> WatchTable::trigger(const ZnodeEvent& event) {
  std::set<ConnectionId> told;
  if (event.type != EventType::node_children_changed) take(Kind::data, event.path, told);
  if (event.type == EventType::node_children_changed || event.type == EventType::node_deleted) {
    take(Kind::children, event.path, told);
  }
  return told;
}

void WatchTable::remove(ConnectionId connection) {
  const auto own = by_connection_.extract(connection);
  if (own.empty()) return;
  for (const Watched& watched : own.mapped()) {
    const auto found = watched_.find(watched);
    found->second.erase(connection);
    if (found->second.empty()) watched_.erase(found);
  }
}

std::size_t WatchTable::size() const {
  std::size_t count = 0;
  for (const auto& [connection, own] : by_connection_) count += own.size();
  return count;
}

}  // namespace squall::zookeeper
