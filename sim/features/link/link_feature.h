// Joins two ordinary clusters with a link: it creates the link, runs its steps, compares the mirrors with their source, and
// measures the impact.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "sim/features/link/link_state.h"

namespace squall::scenarios {

class LinkFeature {
 public:
  LinkFeature(const LinkEnd& source, const LinkEnd& destination);

  [[nodiscard]] LinkImpact impact() const;

 private:
  void connect();
  [[nodiscard]] std::expected<void, LanguageError> create_link(runtime::World& world, Instant deadline);
  void sample();
  void measure_lag(Instant since);
  void measure_recovery();
  void await_backlog();
  void await(const Check& check, std::string_view code, const std::function<std::optional<std::string>()>& missing);
  [[nodiscard]] std::optional<std::string> client_without_service() const;
  void await_group_offsets(runtime::World& world, Instant deadline);
  void finish();

  LinkRunState state_;
  Cluster& source_ = state_.source;
  Cluster& destination_ = state_.destination;
  RunDriver& driver_ = state_.from.run.driver;
  NodeIndex probe_node_ = 0;
  Instant next_comparison_{};
  std::shared_ptr<const raft::MetadataImage> final_image_;  // from before the destination stopped
};

}  // namespace squall::scenarios
