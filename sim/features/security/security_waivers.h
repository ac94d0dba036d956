// The waivers of the security checks that depend on time.
#pragma once
#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

inline const WaiverRule throttle_clock_drift_waiver{"throttle_clock_drift", WaiverBasis::fault, "quotas_enforced/served_early",
                                                    "a broker with a fast clock ends a throttle early"};
inline const WaiverRule certificate_expiry_delayed_waiver{"certificate_expiry_delayed", WaiverBasis::fault,
                                                          "nothing_without_grant/expired_certificate",
                                                          "a server may read its key store late, or have another time"};

inline void waive_drifting_throttles(const Cluster& cluster, const QuietPeriods& quiet, WaiverLedger& ledger) {
  for (const ServerNode& server : cluster.servers) {
    if (quiet.had_fault(FaultKind::clock_drift, server.node))
      ledger.open(throttle_clock_drift_waiver, {.node = server.name}, {cluster.now(), "its clock has drifted"});
  }
}

}  // namespace squall::scenarios
