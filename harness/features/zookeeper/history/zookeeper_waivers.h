// The waiver rules for a ZooKeeper ensemble.
#pragma once

#include "harness/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule znodes_lost_waiver{
    "znodes_lost", WaiverBasis::fault,
    "zxids_in_order no_lost_update session_order_kept znodes_survive ephemerals_end_with_sessions watches_tell_once "
    "trees_equal one_zab_leader_an_epoch",
    "a disk of the ensemble was wiped or corrupted"};
inline const WaiverRule ensemble_corrupt_waiver{"ensemble_corrupt", WaiverBasis::fault, "ensemble_recovers",
                                                "a disk of the ensemble was wiped or corrupted"};

}  // namespace squall::scenarios
