// Tracks the damage that each server has reported, until it is repaired or its loss is accepted. Meanwhile it explains that
// server's KAFKA_STORAGE_ERROR. durability_claims_true fails a report that no fault has caused.
#pragma once

#include <map>
#include <set>
#include <string>

#include "harness/targets/node_index.h"
#include "runtime/events.h"
#include "runtime/product_event.h"

namespace squall::scenarios {

class ReportedDamage {
 public:
  void note(const runtime::ProductEvent& event) {
    // The warnings of an unclean election end no damage.
    if (event.text("reason").value_or("").starts_with("unclean-")) return;
    Server& server = servers_[event.node];
    const std::string partition{event.text("partition").value_or("")};
    if (event.name == runtime::EventName::log_damaged) {
      server.open.insert(partition);
    } else if (server.open.erase(partition) > 0) {
      server.explained_until = event.at + reopening;
    }
  }

  [[nodiscard]] bool explains(NodeIndex node, Instant sent) const {
    const auto server = servers_.find(node);
    return server != servers_.end() && (!server->second.open.empty() || sent < server->second.explained_until);
  }

 private:
  // The broker stores the result before it serves the partition again.
  static constexpr Duration reopening = std::chrono::seconds{5};

  struct Server {
    std::set<std::string> open;
    Instant explained_until{};
  };
  std::map<NodeIndex, Server> servers_;
};

}  // namespace squall::scenarios
