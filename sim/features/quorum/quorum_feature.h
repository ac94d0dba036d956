// The checks on the cluster's metadata, and the final comparison of each server's copy.
#pragma once

#include <memory>

#include "sim/features/quorum/history/metadata_durable.h"
#include "sim/features/quorum/history/metadata_linearizable.h"

namespace squall::scenarios {

class ClusterRun;
class QuorumWatch;

class QuorumFeature {
 public:
  explicit QuorumFeature(ClusterRun& run);

  [[nodiscard]] MetadataDurable& durable() { return durable_; }
  [[nodiscard]] MetadataLinearizable& linearizable() { return linearizable_; }

 private:
  MetadataDurable durable_;
  MetadataLinearizable linearizable_;
  std::shared_ptr<QuorumWatch> watch_;  // shared, so that this header needs no definition
};

}  // namespace squall::scenarios
