#include "harness/features/zookeeper/ensemble_watch.h"

#include <algorithm>
#include <vector>

#include "harness/targets/node_inspector.h"
#include "runtime/events.h"

namespace squall::scenarios {

void EnsembleWatch::event(const runtime::ProductEvent& event) {
  using runtime::EventName;
  const auto number = [&](std::string_view field) { return event.number(field).value_or(0); };
  if (event.name == EventName::transaction_applied) {
    const auto crc = static_cast<std::uint32_t>(number("crc"));
    checks_.trees.applied(event.node_name, zookeeper::Zxid{number("zxid")}, crc);
  } else if (event.name == EventName::zab_role_changed) {
    leading_since_.try_emplace(event.node, event.at);
    if (event.text("role") != "leading") leading_since_.erase(event.node);
    // Before, two may both try to begin the same epoch: a majority follows one of them at most.
    if (number("serves") == 1) checks_.one_leader.leads(event.node_name, number("epoch"), number("leader"));
  } else if (event.name == EventName::session_expired) {
    const auto leader = leading_since_.find(event.node);
    checks_.session_expiries[number("session")] = {event.at, leader == leading_since_.end() ? Instant{} : leader->second};
    checks_.ephemerals.ending(zookeeper::SessionId{number("session")});
  }
}

bool EnsembleWatch::settled() const {
  zookeeper::Zxid applied{};
  return std::ranges::all_of(cluster_.ensemble, [&](const EnsembleNode& one) {
    if (!cluster_.is_up(one)) return false;
    const ZooKeeperStatus standing = cluster_.inspect(one)->status();
    if (applied == zookeeper::Zxid{}) applied = standing.applied;
    return standing.serves && standing.applied == applied;
  });
}

void EnsembleWatch::compare(RunDriver& driver) {
  driver.run_until("settling", cluster_.now() + settle_limit, [this] { return settled(); });
  if (driver.stopped()) return;
  std::vector<TreeSeen> trees;
  zookeeper::Zxid newest{};
  for (const EnsembleNode& one : cluster_.ensemble) {
    TreeSeen seen{.server = one.name};
    if (cluster_.is_up(one)) {
      seen.applied = cluster_.inspect(one)->status().applied;
      seen.digest = cluster_.inspect(one)->digest();
    }
    newest = std::max(newest, seen.applied);
    trees.push_back(std::move(seen));
  }
  checks_.trees.compare(trees);
  for (const TreeSeen& seen : trees) {
    if (seen.applied == newest) continue;
    checks_.recovers.fail("lags", {.node = seen.server},
                          fmt::format("{} has applied only {:#x} after the heal, but another server has applied {:#x}",
                                      seen.server, seen.applied.value(), newest.value()));
  }
  checks_.recovers.pass("lags", {});
}

}  // namespace squall::scenarios
