// The waiver rules for a ZooKeeper ensemble.
#pragma once

#include "sim/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule znodes_lost_waiver{
    "znodes_lost", WaiverBasis::fault,
    "zxids_in_order no_lost_update session_order_kept znodes_survive ephemerals_end_with_sessions watches_tell_once "
    "trees_equal one_zab_leader_an_epoch api_conforms/znode_request responses_valid/early_session_expiry",
    "a disk of the ensemble was wiped or corrupted"};

inline const WaiverRule zookeeper_server_wiped_waiver{
    "zookeeper_server_wiped", WaiverBasis::fault, "zab_commit_durable/promised_epoch",
    "a wiped ZooKeeper server has forgotten its promises until it has synced with a leader"};

inline const WaiverRule zookeeper_server_corrupt_waiver{
    "zookeeper_server_corrupt", WaiverBasis::fault,
    "zab_commit_durable durability_claims_true/log_after_gap durability_claims_true/early_removal ensemble_recovers",
    "a corrupt ZooKeeper server may refuse to start, and its files are unreliable until they are wiped"};

inline const WaiverRule ensemble_majority_corrupt_waiver{
    "ensemble_majority_corrupt", WaiverBasis::fault, "ensemble_recovers",
    "at least half of the ZooKeeper servers are corrupt, and may refuse to start"};

inline const WaiverRule zookeeper_clock_drifted_waiver{"zookeeper_clock_drifted", WaiverBasis::fault,
                                                       "responses_valid/early_session_expiry",
                                                       "a ZooKeeper leader with a drifting clock may expire a session early"};

}  // namespace squall::scenarios
