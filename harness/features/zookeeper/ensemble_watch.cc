#include "harness/features/zookeeper/ensemble_watch.h"

#include <algorithm>
#include <vector>

#include "harness/features/zookeeper/history/zookeeper_waivers.h"
#include "harness/targets/node_inspector.h"
#include "runtime/events.h"

namespace squall::scenarios {

// The znodes stay guaranteed, unless the `ZabObserver` sees the server support a leader that it would have rejected before.
void EnsembleWatch::damaged(NodeIndex node, bool is_corrupt) {
  WaiverLedger& ledger = checks_.list.waivers();
  const Subject server{.node = cluster_.node_names[node]};
  const WaiverCause cause{cluster_.now(),
                          fmt::format("the disk of {} was {}", server.node, is_corrupt ? "corrupted" : "wiped")};
  if (cluster_.inspector == nullptr) ledger.open(znodes_lost_waiver, {}, cause);
  ledger.open(is_corrupt ? zookeeper_server_corrupt_waiver : zookeeper_server_wiped_waiver, server, cause);
  if (is_corrupt) corrupt_.insert(node);
  if (!is_corrupt && corrupt_.erase(node) > 0) ledger.close(zookeeper_server_corrupt_waiver, server, cause.at);
  if (2 * corrupt_.size() < cluster_.ensemble.size()) return ledger.close(ensemble_majority_corrupt_waiver, {}, cause.at);
  ledger.open(ensemble_majority_corrupt_waiver, {}, cause);
}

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
    if (number("serves") != 1) return;
    checks_.one_leader.leads(event.node_name, number("epoch"), number("leader"));
    checks_.list.waivers().close(zookeeper_server_wiped_waiver, {.node = event.node_name}, event.at);
  } else if (event.name == EventName::session_expired) {
    const auto leader = leading_since_.find(event.node);
    checks_.session_expiries[number("session")] = {event.at, leader == leading_since_.end() ? Instant{} : leader->second,
                                                   std::string{event.node_name}};
    for (const auto& fault : cluster_.target.fault_statistics().entries()) {
      if (fault.target != event.node_name || fault.kind != fault_info(FaultKind::clock_drift).name) continue;
      checks_.list.waivers().open(zookeeper_clock_drifted_waiver, {.node = fault.target},
                                  {fault.injected_at, fmt::format("the clock of {} began to drift", fault.target)});
    }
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
