// The part of a run that a [link] adds: the destination cluster, its clients, the checks on the mirrors, and the impact.
// The scenario's own cluster is the source, and keeps all its workloads and checks. The runner calls these methods in order.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "harness/engine/operator/operator_steps.h"
#include "harness/features/link/link_state.h"
#include "harness/verdict/series.h"

namespace squall::scenarios {

class LinkRun {
 public:
  LinkRun(ClusterRun& run, ImpactMeter& meter, const GroupChecks& groups, TransactionChecks& transactions);

  // Adds the nodes of the destination's region, and starts its servers.
  [[nodiscard]] std::expected<void, LanguageError> start();
  // May wait. Waits for the destination. Unless a step does so, creates the link and waits for its mirrors.
  [[nodiscard]] std::expected<void, LanguageError> connect(runtime::World& world, Instant deadline);

  void event(const runtime::ProductEvent& event) { state_.mirrors.event(event); }
  // About every 100 ms. `series` may be null.
  void sample(SeriesSet* series);

  // ---- when the source is idle; each of the first three describes what is still missing ----
  [[nodiscard]] std::optional<std::string> client_without_service() const;
  [[nodiscard]] std::optional<std::string> running_client(bool readers) const;
  [[nodiscard]] std::optional<std::string> lagging_group() const;
  // May wait. The destination must get the source's group offsets, unless the clients have moved.
  void await_group_offsets(runtime::World& world, Instant deadline);

  [[nodiscard]] LinkImpact impact() const;
  [[nodiscard]] LinkRunState& state() { return state_; }
  // Call before the destination stops, because `impact` reports the mirrors' states.
  void keep_final_image() { final_image_ = state_.destination.image(); }

 private:
  void measure_lag(SeriesSet* series);
  void measure_recovery();
  void breach(std::string_view key, std::string what);

  Cluster& run_;
  LinkRunState state_;
  NodeIndex probe_node_ = 0;
  Instant next_comparison_{};
  std::shared_ptr<const raft::MetadataImage> final_image_;
};

void add_link_phases(ClusterRun& run, LinkRun& link);

}  // namespace squall::scenarios
