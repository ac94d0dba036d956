// What all parts of the share service use of their broker.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "broker/control/control_plane.h"
#include "broker/fetch/fetch_service.h"
#include "broker/node/node_status.h"
#include "broker/share/core/share_types.h"
#include "core/runtime/gate.h"
#include "core/runtime/world.h"

namespace squall::broker::share {

inline constexpr std::string_view share_version_feature = "share.version";

class ShareNode {
 public:
  ShareNode(runtime::World& its_world, const BrokerConfig& its_config, NodeStatus& its_status, ControlPlane& its_control,
            FetchService& its_fetch)
      : world{its_world}, config{its_config}, status{its_status}, control{its_control}, fetch{its_fetch} {}

  // Does nothing after `begin_stop`. `name` is a literal.
  void spawn(std::string_view name, std::move_only_function<void()> work);
  // Returns false, at once, if the service stops.
  [[nodiscard]] bool sleep(Duration time);
  [[nodiscard]] bool is_stopping() const { return gate_.closed(); }
  void begin_stop();
  void wait_for_fibers() { gate_.close_and_wait(); }

  [[nodiscard]] bool is_enabled() const { return control.image()->feature(share_version_feature) >= 1; }
  // no_node if the partition has no leader, or does not exist.
  [[nodiscard]] NodeId leader_of(std::string_view topic, std::int32_t partition) const;

  runtime::World& world;
  const BrokerConfig& config;
  NodeStatus& status;
  ControlPlane& control;
  FetchService& fetch;

 private:
  runtime::Gate gate_{world};
  runtime::WaitQueue sleepers_{world};
};

// A group's settings, which are read again only after the metadata has changed.
class CachedSettings {
 public:
  // The reference stays valid.
  [[nodiscard]] const GroupSettings& get(const ShareNode& node, std::string_view group);

 private:
  std::weak_ptr<const MetadataImage> image_;
  GroupSettings settings_;
};

// Doubles from 20 ms to a second.
[[nodiscard]] inline Duration backoff_after(int failures) {
  return std::min<Duration>(std::chrono::seconds{1}, std::chrono::milliseconds{10} * (1 << std::min(failures, 7)));
}

}  // namespace squall::broker::share
