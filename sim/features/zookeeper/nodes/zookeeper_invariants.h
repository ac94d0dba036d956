// The invariants of ZooKeeper and of ZooKeeper mode (docs/internals/invariants.md).
#pragma once

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo stale_controller_rejected_check{
    "stale_controller_rejected", CheckKind::safety, Listed::with_inspector,
    "In ZooKeeper mode, nothing from a stale controller or broker epoch takes effect."};
inline const CheckInfo zab_commit_durable_check{"zab_commit_durable", CheckKind::safety, Listed::with_inspector,
                                                "A committed ZooKeeper transaction is durable on a majority of the ensemble."};

}  // namespace squall::scenarios
