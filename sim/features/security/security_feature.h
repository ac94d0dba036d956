// The users of a secured cluster, and the step expire_certificate.
#pragma once

namespace squall::scenarios {

class ClusterRun;

class SecurityFeature {
 public:
  explicit SecurityFeature(ClusterRun& run);
};

}  // namespace squall::scenarios
