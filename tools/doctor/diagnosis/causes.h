// The table of causes: their rules, the metrics that those need, and their place in the ranking.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "tools/doctor/diagnosis/rules.h"

namespace squall::doctor {

enum class Component : std::uint8_t { availability, replication, controller, brokers, consumers, producers, layout };

// What a cause can lead to, and what it can follow from.
enum class Origin : std::uint8_t {
  overload,  // a workload that saturates brokers
  node,      // a fault of one node
  cluster,   // a fault of replication or of the controller
  client,    // a client's own behaviour, unless the cluster is in trouble
  lag,       // consumers fall behind, for any reason
  setting,   // follows from nothing
  symptom,   // harm to clients, which find_symptoms() reports whatever its cause
};

struct Cause {
  std::string_view name;
  Candidates (*find)(const ClusterView&);  // null for a symptom
  Origin origin;
  Component component;
  bool needs_time;  // one scrape is not enough
  // Returns what is missing to judge it, or nothing.
  std::string_view (*missing)(const ClusterView&);
  // Names of causes, separated by spaces, that it explains besides those that follow from its origin.
  std::string_view leads_to{};
};

// A cause comes before those that it can explain.
[[nodiscard]] std::span<const Cause> causes();

}  // namespace squall::doctor
