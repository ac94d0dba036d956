#include "sim/targets/sim/observers/cluster_invariants.h"

#include <algorithm>

#include "core/runtime/events.h"
#include "sim/features/storage/nodes/restart_check.h"
#include "sim/features/tiered/nodes/tier_monitor.h"
#include "sim/features/zookeeper/nodes/zab_observer.h"
#include "sim/targets/sim/observers/server_observer.h"

namespace squall::scenarios {

ClusterInvariants::ClusterInvariants(CheckList& checks, const InvariantScope& scope)
    : cluster_{std::make_unique<ClusterState>(checks, scope)}, ensemble_{std::make_unique<EnsembleState>()} {}

ClusterInvariants::~ClusterInvariants() = default;

std::uint64_t ClusterInvariants::unanswered_forwards() const { return cluster_->unanswered_forwards; }

ServerObserver& ClusterInvariants::add_server(sim::Node& machine, NodeId id) {
  servers_.resize(machine.index());
  return *servers_.emplace_back(std::make_unique<ServerObserver>(*cluster_, machine, id));
}

ZabObserver& ClusterInvariants::add_zookeeper(sim::Node& machine) {
  return *zookeepers_.emplace_back(std::make_unique<ZabObserver>(*cluster_, cluster_->znodes, *ensemble_, machine));
}

void ClusterInvariants::enable_optional_checks(const std::vector<std::string>& enforced) {
  if (std::ranges::count(enforced, restart_matches_check.name) > 0)
    cluster_->restarts = std::make_shared<RestartSampler>(cluster_->checks);
}

TierInspector& ClusterInvariants::watch_store(sim::ObjectStore& store) {
  ClusterState* const state = cluster_.get();
  const TieredCluster monitors{state->scope, state->metadata, std::bind_front(&ClusterState::is_checked, state),
                               std::bind_front(&ClusterState::find, state), std::bind_front(&ClusterState::monitor, state)};
  cluster_->tiers = std::make_shared<TierMonitor>(state->checks, monitors, store, [this](const auto& visit) {
    for (const auto& server : servers_) {
      if (server != nullptr) server->for_each_tiered_leader(visit);
    }
  });
  return *cluster_->tiers;
}

void ClusterInvariants::event(const runtime::ProductEvent& event) {
  if (event.node < servers_.size() && servers_[event.node] != nullptr) servers_[event.node]->event(event);
  if (cluster_->tiers != nullptr) cluster_->tiers->event(event);
  if (event.name != runtime::EventName::node_started) return;
  for (const auto& server : zookeepers_) {
    if (server->node() == event.node) server->recovered();
  }
}

void ClusterInvariants::changing_entry(sim::Node& machine, const std::string& from, const std::string& to) const {
  if (!from.empty() && !to.empty() && cluster_->is_checked()) {
    StorageClaims{cluster_->checks, machine.name()}.renaming(machine.disk(from), from, to);
    if (machine.index() < servers_.size() && servers_[machine.index()] != nullptr)
      servers_[machine.index()]->renaming(from, to);
  }
  if (cluster_->restarts && machine.index() < servers_.size() && servers_[machine.index()] != nullptr)
    servers_[machine.index()]->sample_restart_at_entry(from, to);
  for (const auto& server : zookeepers_) {
    if (server->node() == machine.index()) server->changing_entry(from, to);
  }
}

}  // namespace squall::scenarios
