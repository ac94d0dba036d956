// The waiver rules for the metadata of a cluster.
#pragma once

#include "harness/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule metadata_destroyed_waiver{
    "metadata_destroyed", WaiverBasis::fault,
    "metadata_durable metadata_linearizable identity_kept one_leader_an_epoch log_matching committed_never_truncated "
    "leader_completeness replayed_equally",
    "at least half of the controllers were wiped or corrupted"};

}  // namespace squall::scenarios
