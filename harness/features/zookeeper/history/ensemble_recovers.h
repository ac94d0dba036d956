// Once nothing is in its way, an ensemble takes writes again, and all of its servers come to show them.
#pragma once

#include <string_view>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

class EnsembleRecovers final : public ZnodeCheck {
 public:
  EnsembleRecovers()
      : ZnodeCheck("ensemble_recovers", "After the heal, the ensemble accepts a write and every server applies it in time.") {}

  void took_a_write() { count(); }
  void never_took_a_write(Instant at) {
    if (!destroyed()) violated(at, "the ensemble has not accepted a write since the heal");
  }
  void caught_up() { count(); }
  void lags(std::string_view server, zookeeper::Zxid applied, zookeeper::Zxid newest, Instant at) {
    if (destroyed()) return;
    violated(at, fmt::format("{} has applied only {} after the heal, but another server has applied {}", server, show(applied),
                             show(newest)));
  }
};

}  // namespace squall::scenarios
