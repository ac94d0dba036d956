#include "harness/features/zookeeper/history/znodes_survive.h"

#include <iterator>

namespace squall::scenarios {
namespace {

// The last state from `zxid` or before; the end if there is none.
template <class States>
auto last_up_to(const States& states, zookeeper::Zxid zxid) {
  const auto next = states.upper_bound(zxid);
  return next == states.begin() ? states.end() : std::prev(next);
}

}  // namespace

void ZnodesSurvive::note(Znode& znode, const zookeeper::Stat& stat) {
  znode.states[stat.created_zxid] = {.exists = true};
  znode.states[stat.modified_zxid] = {.exists = true};
}

bool ZnodesSurvive::may_be_gone(Znode& znode, At last, zookeeper::Zxid zxid) {
  const auto next = std::next(last);
  if (next != znode.states.end() && !next->second.exists && next->second.gone_after < zxid) return true;
  if (znode.deletions_sent == 0 && znode.deletions_lost == 0) return false;
  if (znode.deletions_sent == 0) --znode.deletions_lost;
  znode.states[zxid] = {.exists = false, .gone_after = last->first};
  return true;
}

void ZnodesSurvive::created(const std::string& path, const zookeeper::Stat& stat, Instant at) {
  if (destroyed()) return;
  count();
  Znode& znode = znodes_[path];
  const zookeeper::Zxid before = stat.created_zxid - 1;
  const auto last = last_up_to(znode.states, before);
  if (last != znode.states.end() && last->second.exists && !may_be_gone(znode, last, before)) {
    violated(at, fmt::format("{} was created at {}, but has existed since {} and was never deleted", path,
                             show(stat.created_zxid), show(last->first)));
  }
  note(znode, stat);
}

void ZnodesSurvive::updated(const std::string& path, const zookeeper::Stat& stat) {
  if (!destroyed()) note(znodes_[path], stat);
}

void ZnodesSurvive::deleted(const std::string& path, zookeeper::Zxid zxid) {
  if (!destroyed()) znodes_[path].states[zxid] = {.exists = false, .gone_after = zxid - 1};
}

void ZnodesSurvive::deletion_lost(const std::string& path) {
  deletion_answered(path);
  ++znodes_[path].deletions_lost;
}

void ZnodesSurvive::found(const std::string& path, const zookeeper::Stat& stat, zookeeper::Zxid shown, Instant at) {
  if (destroyed()) return;
  count();
  Znode& znode = znodes_[path];
  const auto last = last_up_to(znode.states, shown);
  if (last != znode.states.end()) {
    const zookeeper::Zxid has = last->second.exists ? stat.modified_zxid : stat.created_zxid;
    if (has < last->first) {
      violated(at, fmt::format("{} was read at {} with its state from {}, but it was {} at {}", path, show(shown),
                               show(stat.modified_zxid), last->second.exists ? "written" : "deleted", show(last->first)));
    }
  }
  note(znode, stat);
}

void ZnodesSurvive::absent(const std::string& path, zookeeper::Zxid shown, Instant at) {
  if (destroyed()) return;
  count();
  Znode& znode = znodes_[path];
  const auto last = last_up_to(znode.states, shown);
  if (last == znode.states.end() || !last->second.exists || may_be_gone(znode, last, shown)) return;
  violated(at,
           fmt::format("{} is missing at {}, but existed at {} and was never deleted", path, show(shown), show(last->first)));
}

std::vector<std::string> ZnodesSurvive::known() const {
  std::vector<std::string> paths;
  for (const auto& [path, znode] : znodes_) paths.push_back(path);
  return paths;
}

}  // namespace squall::scenarios
