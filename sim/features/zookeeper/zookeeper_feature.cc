#include "sim/features/zookeeper/zookeeper_feature.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "core/runtime/events.h"
#include "sim/engine/cluster_run.h"
#include "sim/engine/run_driver.h"
#include "sim/features/zookeeper/ensemble_damage.h"
#include "sim/features/zookeeper/history/zookeeper_waivers.h"
#include "sim/features/zookeeper/migration_operator.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

// Passes the events and the live state of the ZooKeeper servers to the checks.
class EnsembleWatch {
 public:
  EnsembleWatch(Cluster& cluster, ZnodeChecks& checks) : cluster_{cluster}, checks_{checks} {}

  // A fault has wiped or corrupted the server's disk.
  // The znodes stay guaranteed, unless the `ZabObserver` sees the server support a leader that it would have rejected before.
  void damaged(NodeIndex node, bool is_corrupt) {
    WaiverLedger& ledger = checks_.list.waivers();
    const Subject server{.node = cluster_.node_names[node]};
    const WaiverCause cause{cluster_.now(),
                            fmt::format("the disk of {} was {}", server.node, is_corrupt ? "corrupted" : "wiped")};
    damage_.damaged({.node = node, .incarnation = cluster_.target.incarnation(node)}, is_corrupt);
    ledger.open(is_corrupt ? zookeeper_server_corrupt_waiver : zookeeper_server_wiped_waiver, server, cause);
    if (is_corrupt) corrupt_.insert(node);
    if (!is_corrupt && corrupt_.erase(node) > 0) ledger.close(zookeeper_server_corrupt_waiver, server, cause.at);
    if (2 * corrupt_.size() < cluster_.ensemble.size()) return ledger.close(ensemble_majority_corrupt_waiver, {}, cause.at);
    ledger.open(ensemble_majority_corrupt_waiver, {}, cause);
  }

  // Without an inspector the votes are unknown, so any election that a damaged server can take part in may lose znodes.
  void poll() {
    WaiverLedger& ledger = checks_.list.waivers();
    damage_.sample(cluster_);
    if (damage_.may_have_lost_znodes())
      ledger.open(znodes_lost_waiver, {}, {cluster_.now(), "a wiped or corrupt ZooKeeper server can vote in an election"});
    for (const EnsembleNode& one : cluster_.ensemble) {
      if (!damage_.awaits_sync(one.node)) ledger.close(zookeeper_server_wiped_waiver, {.node = one.name}, cluster_.now());
    }
  }

  // The others need an inspector.
  void event(const runtime::ProductEvent& event) {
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
      // A follower knows its leader only by the name that it has dialled, which may lead to another pod.
      const auto& pods = cluster_.scenario.kubernetes;
      if (event.text("role") == "leading" || !pods || pods->old_address != "reused")
        checks_.one_leader.leads(event.node_name, number("epoch"), number("leader"));
      checks_.list.waivers().close(zookeeper_server_wiped_waiver, {.node = event.node_name}, event.at);
    } else if (event.name == EventName::session_expired) {
      const auto leader = leading_since_.find(event.node);
      checks_.session_expiries[number("session")] = {event.at, leader == leading_since_.end() ? Instant{} : leader->second,
                                                     std::string{event.node_name}};
      for (const auto& fault : cluster_.target.fault_statistics().entries()) {
        if (fault.target.node != event.node_name || fault.kind != fault_info(FaultKind::clock_drift).name) continue;
        checks_.list.waivers().open(zookeeper_clock_drifted_waiver, {.node = fault.target.node},
                                    {fault.injected_at, fmt::format("the clock of {} began to drift", fault.target.node)});
      }
      checks_.ephemerals.ending(zookeeper::SessionId{number("session")});
    }
  }

  // Waits until all servers serve and have applied the same zxid, then compares them.
  void compare(RunDriver& driver) {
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

 private:
  [[nodiscard]] bool settled() const {
    zookeeper::Zxid applied{};
    return std::ranges::all_of(cluster_.ensemble, [&](const EnsembleNode& one) {
      if (!cluster_.is_up(one)) return false;
      const ZooKeeperStatus standing = cluster_.inspect(one)->status();
      if (applied == zookeeper::Zxid{}) applied = standing.applied;
      return standing.serves && standing.applied == applied;
    });
  }

  Cluster& cluster_;
  ZnodeChecks& checks_;
  std::map<NodeIndex, Instant> leading_since_;
  std::set<NodeIndex> corrupt_;
  EnsembleDamage damage_;
};

const CheckInfo migration_ends_check{"migration_ends", CheckKind::liveness, Listed::with_inspector,
                                     "After the heal, a migration to KRaft completes or is rolled back."};
constexpr Duration migration_limit = std::chrono::seconds{120};

void add_migration_hooks(ClusterRun& run, const ZnodeClients& clients) {
  const auto migration = std::make_shared<MigrationOperator>(clients);
  run.hooks.on_event([migration](const runtime::ProductEvent& event) { migration->event(event); }, Turn::early);
  run.hooks.add_disturbance([migration] { return migration->in_progress(); });
  run.hooks.on(RunStage::started, [migration] { migration->start(); });
  const auto finish = [&run, migration] {
    const auto& bound = run.cluster.scenario.expect.migrated_after_heal;
    const Instant limit = run.cluster.now() + (bound ? Duration{bound->least()} : migration_limit);
    if (!run.driver.run_until("migrating", limit, [&] { return migration->ended(); }) && run.stopped()) return;
    Check{run.checks, migration_ends_check}.expect(migration->ended(), "unfinished", {},
                                                   "the migration did not finish after the heal; its last step: {}",
                                                   migration->step());
  };
  run.hooks.on(RunStage::before_recovery, finish, Turn::early);
}

}  // namespace

ZooKeeperFeature::ZooKeeperFeature(ClusterRun& run, ImpactMeter& impact, StaysAvailable& availability)
    : checks_{run.checks}, clients_{run.cluster, run.model, checks_} {
  if (run.cluster.plan.ensemble == 0) return;
  const auto watch = std::make_shared<EnsembleWatch>(run.cluster, checks_);
  run.cluster.on_ensemble_damage = [watch](NodeIndex node, bool is_corrupt) { watch->damaged(node, is_corrupt); };
  run.hooks.on_set_up(std::bind_front(create_znodes, std::cref(clients_)), Turn::early);
  run.hooks.add_workload(
      [](const WorkloadPlan& workload) { return workload.kind == WorkloadKind::znodes; },
      [&](ClientNode& client, runtime::World& world) { run_znodes(clients_, availability, impact, client, world); });
  const auto add_task = [&](RunStage stage, std::string_view phase, Duration limit, auto* task) {
    const auto bound = std::bind_front(task, std::cref(clients_));
    run.hooks.on(stage, [=, &run] { run.driver.run_control_task(phase, limit, bound); }, Turn::early);
  };
  add_task(RunStage::isolated, "one server isolated", run.cluster.scenario.run.heal, probe_ensemble);
  add_task(RunStage::probe, "after the heal", run.cluster.scenario.run.heal, probe_ensemble);
  add_task(RunStage::final_read, "reading all znodes", final_read_limit, sweep_znodes);
  if (run.cluster.plan.migration) add_migration_hooks(run, clients_);
  if (run.cluster.inspector == nullptr) {
    run.hooks.on_sample([watch] { watch->poll(); });
    return;
  }
  run.hooks.on_event([watch](const runtime::ProductEvent& event) { watch->event(event); });
  run.hooks.on(RunStage::compare, [watch, &run] { watch->compare(run.driver); });
}

}  // namespace squall::scenarios
