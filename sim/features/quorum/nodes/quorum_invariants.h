// The checks on the KRaft quorum and the controller that several monitors evaluate (docs/internals/invariants.md).
#pragma once

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo partition_changes_valid_check{
    "partition_changes_valid", CheckKind::safety, Listed::with_inspector,
    "Every committed change of a leader, ISR or ELR follows the election rules."};
inline const CheckInfo quorum_commit_durable_check{"quorum_commit_durable", CheckKind::safety, Listed::with_inspector,
                                                   "Committed metadata is durable on a majority of the current voters."};
inline const CheckInfo votes_valid_check{
    "votes_valid", CheckKind::safety, Listed::with_inspector,
    "A voter grants one vote per epoch, durably, and only to a candidate with an up-to-date log."};
inline const CheckInfo quorum_leader_valid_check{
    "quorum_leader_valid", CheckKind::safety, Listed::with_inspector,
    "A quorum leader is elected once by a majority of the voters, and resigns without one."};
inline const CheckInfo metadata_state_committed_check{
    "metadata_state_committed", CheckKind::safety, Listed::with_inspector,
    "Controller responses, metadata images and snapshots hold exactly the committed metadata."};
inline const CheckInfo controller_decisions_valid_check{
    "controller_decisions_valid", CheckKind::safety, Listed::with_inspector,
    "The controller rejects requests with stale epochs, and fences a broker when its session expires."};
inline const CheckInfo ids_unique_check{"ids_unique", CheckKind::safety, Listed::with_inspector,
                                        "Producer ids and broker epochs are never reused."};
inline const CheckInfo server_messages_valid_check{
    "server_messages_valid", CheckKind::safety, Listed::with_inspector,
    "Messages between servers carry the sender's epochs, and succeed only in those epochs."};

}  // namespace squall::scenarios
