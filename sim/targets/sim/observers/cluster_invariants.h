// Checks the invariants of a simulated cluster at each decision of a node: see docs/internals/invariants.md.
// It owns one observer per server. The observers outlive the servers' processes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "core/base/types.h"
#include "core/runtime/product_event.h"

namespace squall::sim {
class Node;
class ObjectStore;
}  // namespace squall::sim

namespace squall::scenarios {

class CheckList;
class ClusterState;
class ServerObserver;
class TierInspector;
class ZabObserver;
struct EnsembleState;
struct InvariantScope;

class ClusterInvariants {
 public:
  ClusterInvariants(CheckList& checks, const InvariantScope& scope);
  ~ClusterInvariants();
  ClusterInvariants(const ClusterInvariants&) = delete;
  ClusterInvariants& operator=(const ClusterInvariants&) = delete;

  // A broker or controller.
  ServerObserver& add_server(sim::Node& machine, NodeId id);
  ZabObserver& add_zookeeper(sim::Node& machine);
  // Turns restart_matches on if `enforced` names it.
  void enable_optional_checks(const std::vector<std::string>& enforced);
  // Checks tiered storage too.
  TierInspector& watch_store(sim::ObjectStore& store);
  void event(const runtime::ProductEvent& event);
  // A process on `machine` is about to rename `from` to `to`. `from` is empty for a new file, and `to` for a removal.
  void changing_entry(sim::Node& machine, const std::string& from, const std::string& to) const;
  [[nodiscard]] std::uint64_t unanswered_forwards() const;

 private:
  std::unique_ptr<ClusterState> cluster_;
  std::unique_ptr<EnsembleState> ensemble_;
  std::vector<std::unique_ptr<ServerObserver>> servers_;  // by node index; null for other nodes
  std::vector<std::unique_ptr<ZabObserver>> zookeepers_;
};

}  // namespace squall::scenarios
