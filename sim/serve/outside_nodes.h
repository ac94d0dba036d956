// The simulated machines of outside clients: one for each `client.id`, so that faults can name it.
//
// A client may first connect while a link fault that names it is active. A selector that matches by pattern therefore also
// selects a placeholder node without a process, and each new node inherits the link faults of the placeholders that match it.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/targets/sim/simulated_faults.h"

namespace squall::scenarios {

class OutsideNodes final : public LinkFaultObserver {
 public:
  // Further ids share one node, because an application may invent an id for each connection.
  static constexpr std::size_t nodes_max = 1'000;

  // Extends the run's selectors. Must outlive the run.
  explicit OutsideNodes(Cluster& run);

  // The node of a client that has just connected.
  [[nodiscard]] NodeIndex connect(std::string_view client_id);
  // The ids that a fault has named, but that no client has used.
  [[nodiscard]] std::vector<std::string> never_connected() const;

  void injected(const FaultSpec& spec, NodeIndex from, NodeIndex to, const Random& random, AppliedFault& fault) override;
  void healed() override { inheritable_.clear(); }

 private:
  struct InheritableFault {
    FaultSpec spec;
    NodeIndex from = 0;
    NodeIndex to = 0;
    Random random;  // as before the first injection, so that all copies sample the same parameters
    Instant until{};
    std::vector<std::function<void()>> undo{};
  };
  using NodesByText = std::map<std::string, ClientNode*, std::less<>>;

  void select(const Selector& selector, Random& random, std::vector<std::size_t>& nodes);
  ClientNode& add_node(std::string name);
  ClientNode& node_of(const std::string& id);
  ClientNode& placeholder(const std::string& prefix);
  void inherit_faults(NodeIndex placeholder, NodeIndex node);

  Cluster& run_;
  NodesByText by_id_;
  NodesByText placeholders_;  // by prefix
  std::vector<std::shared_ptr<InheritableFault>> inheritable_;
};

}  // namespace squall::scenarios
