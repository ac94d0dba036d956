#include "harness/features/zookeeper/ensemble_watch.h"

#include <algorithm>
#include <vector>

#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"
#include "runtime/events.h"

namespace squall::scenarios {

void EnsembleWatch::event(const runtime::ProductEvent& event) {
  using runtime::EventName;
  const auto number = [&](std::string_view field) { return event.number(field).value_or(0); };
  if (event.name == EventName::transaction_applied) {
    const auto crc = static_cast<std::uint32_t>(number("crc"));
    run_.checks.nodes().trees->applied(event.node_name, zookeeper::Zxid{number("zxid")}, crc, event.at);
  } else if (event.name == EventName::zab_role_changed && number("serves") == 1) {
    // Before, two may both try to begin the same epoch: a majority follows one of them at most.
    run_.checks.nodes().one_zab_leader->leads(event.node_name, number("epoch"), number("leader"), event.at);
  } else if (event.name == EventName::session_expired) {
    checks_.ephemerals->ending(zookeeper::SessionId{number("session")});
  }
}

bool EnsembleWatch::settled() const {
  zookeeper::Zxid applied{};
  return std::ranges::all_of(run_.ensemble, [&](const EnsembleNode& one) {
    if (!run_.is_up(one)) return false;
    const ZooKeeperStatus standing = run_.inspect(one)->status();
    if (applied == zookeeper::Zxid{}) applied = standing.applied;
    return standing.serves && standing.applied == applied;
  });
}

void EnsembleWatch::compare() {
  std::vector<TreeSeen> trees;
  zookeeper::Zxid newest{};
  for (const EnsembleNode& one : run_.ensemble) {
    TreeSeen seen{.server = one.name};
    if (run_.is_up(one)) {
      seen.applied = run_.inspect(one)->status().applied;
      seen.digest = run_.inspect(one)->digest();
    }
    newest = std::max(newest, seen.applied);
    trees.push_back(std::move(seen));
  }
  run_.checks.nodes().trees->compare(trees, run_.now());
  for (const TreeSeen& seen : trees) {
    if (seen.applied < newest) checks_.recovers->lags(seen.server, seen.applied, newest, run_.now());
  }
  checks_.recovers->caught_up();
}

}  // namespace squall::scenarios
