#include "broker/zookeeper/client/watches.h"

#include <array>

namespace squall::zookeeper {

void Watches::answered(WatchKind kind, const std::string& path, ErrorCode error) {
  if (error == ErrorCode::ok) {
    if (kind == WatchKind::exists || kind == WatchKind::data) data_.insert(path);
    if (kind == WatchKind::children) children_.insert(path);
  } else if (error == ErrorCode::no_node && kind == WatchKind::exists) {
    exist_.insert(path);
  }
}

bool Watches::fire(const WatcherEvent& event) {
  std::size_t waited = 0;
  if (event.type != EventType::node_children_changed) waited += data_.erase(event.path) + exist_.erase(event.path);
  if (event.type == EventType::node_children_changed || event.type == EventType::node_deleted) {
    waited += children_.erase(event.path);
  }
  return waited > 0;
}

std::vector<SetWatchesRequest> Watches::requests(Zxid last_seen, std::size_t bytes_max) const {
  std::vector<SetWatchesRequest> requests;
  std::size_t room = 0;
  const std::array lists{std::pair{&data_, &SetWatchesRequest::data}, std::pair{&exist_, &SetWatchesRequest::exist},
                         std::pair{&children_, &SetWatchesRequest::children}};
  for (const auto& [paths, member] : lists) {
    for (const std::string& path : *paths) {
      if (requests.empty() || path.size() > room) {
        requests.emplace_back().relative_zxid = last_seen;
        room = bytes_max;
      }
      (requests.back().*member).push_back(path);
      room -= std::min(room, path.size() + frame_length_bytes);
    }
  }
  return requests;
}

}  // namespace squall::zookeeper
