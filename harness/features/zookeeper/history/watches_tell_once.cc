#include "harness/features/zookeeper/history/watches_tell_once.h"

namespace squall::scenarios {

void WatchesTellOnce::read(zookeeper::SessionId session, Watched what, const std::string& path, zookeeper::Zxid changed,
                           bool watch, Instant at) {
  if (destroyed()) return;
  const Watch key{session, what, path};
  const auto set = watches_.find(key);
  if (set != watches_.end()) {
    count();
    if (set->second != changed) {
      violated(at, fmt::format("{} has watched {} since {} and saw its change at {}, but the watch did not fire", show(session),
                               path, show(set->second), show(changed)));
    }
  }
  if (watch) watches_[key] = changed;
}

void WatchesTellOnce::told(zookeeper::SessionId session, const zookeeper::WatcherEvent& event) {
  using enum zookeeper::EventType;
  count();
  if (event.type != node_children_changed) watches_.erase({session, Watched::data, event.path});
  if (event.type == node_children_changed || event.type == node_deleted) {
    watches_.erase({session, Watched::children, event.path});
  }
}

// Two watches of one znode may each tell of its deletion, and the first has told for both.
void WatchesTellOnce::unasked(zookeeper::SessionId session, const zookeeper::WatcherEvent& event, Instant at) {
  if (destroyed() || event.type == zookeeper::EventType::node_deleted) return;
  count();
  violated(at, fmt::format("{} received a watch event for {}, which it no longer watches", show(session), event.path));
}

void WatchesTellOnce::ended(zookeeper::SessionId session) {
  std::erase_if(watches_, [&](const auto& one) { return std::get<zookeeper::SessionId>(one.first) == session; });
}

}  // namespace squall::scenarios
