// The waiver rules for the metadata of a cluster.
#pragma once

#include "sim/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule metadata_destroyed_waiver{
    "metadata_destroyed", WaiverBasis::fault,
    "metadata_durable metadata_linearizable one_leader_an_epoch/quorum one_leader_an_epoch/partition log_matching "
    "committed_never_truncated leader_completeness replayed_equally recovers stays_available/no_recovery",
    "at least half of the controllers were wiped or corrupted"};

inline const WaiverRule cluster_id_lost_waiver{
    "cluster_id_lost", WaiverBasis::fault, "identity_kept",
    "the server may have lost its meta.properties, and no intact majority of controllers has the cluster id"};

// No CRC covers the epoch of a batch, so a follower can copy and replay a corrupt one from its leader.
inline const WaiverRule metadata_unknown_waiver{
    "metadata_unknown", WaiverBasis::fault,
    "quorum_commit_durable votes_valid quorum_leader_valid metadata_state_committed controller_decisions_valid "
    "partition_changes_valid ids_unique isr_has_committed logs_never_diverge durability_claims_true "
    "stale_controller_rejected zab_commit_durable producer_state_matches_log server_messages_valid compaction_valid "
    "transaction_decisions_valid tiered_copies_identical tiered_deletes_safe tiered_uploads_progress tiered_no_leaks "
    "log_matching/epoch",
    "a wipe or corruption may have lost the committed metadata that the invariants compare with"};

inline const WaiverRule metadata_log_damaged_waiver{
    "metadata_log_damaged", WaiverBasis::fault,
    "quorum_commit_durable/metadata_files durability_claims_true/metadata_files metadata_state_committed/metadata_files "
    "votes_valid/metadata_files quorum_leader_valid/metadata_files log_matching/metadata_files",
    "the files of a damaged metadata log are not checked until it is repaired"};

inline const WaiverRule metadata_log_shortened_waiver{"metadata_log_shortened", WaiverBasis::fault, "committed_never_truncated",
                                                      "a power cut or wipe may shorten the local metadata log"};

inline const WaiverRule voter_wiped_waiver{
    "voter_wiped", WaiverBasis::fault,
    "votes_valid/before_wipe quorum_leader_valid/before_wipe quorum_commit_durable/before_wipe",
    "a wiped voter has forgotten its earlier votes, terms and acknowledgements"};

}  // namespace squall::scenarios
