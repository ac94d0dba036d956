// With a [store], the brokers must upload all closed segments after the heal, and delete all objects that no log needs.
#pragma once

namespace squall::scenarios {

class ClusterRun;

struct TieredFeature {
  explicit TieredFeature(ClusterRun& run);
};

}  // namespace squall::scenarios
