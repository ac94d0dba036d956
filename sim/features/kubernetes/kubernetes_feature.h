// Restarts the servers as Kubernetes does: with new addresses, a grace period, a backoff and a liveness probe.
#pragma once

#include <memory>

namespace squall::scenarios {

class ClusterRun;

class KubernetesFeature {
 public:
  explicit KubernetesFeature(ClusterRun& run);
  ~KubernetesFeature();
  KubernetesFeature(const KubernetesFeature&) = delete;
  KubernetesFeature(KubernetesFeature&&) = delete;
  KubernetesFeature& operator=(const KubernetesFeature&) = delete;
  KubernetesFeature& operator=(KubernetesFeature&&) = delete;

 private:
  class Pods;
  std::shared_ptr<Pods> pods_;  // null without a [kubernetes] table; the simulation outlives it, and has a weak pointer
};

}  // namespace squall::scenarios
