// The waiver rules of storage, apart from those that the fault atlas opens (model/atlas_waivers.h).
#pragma once

#include "sim/model/stored_damage.h"
#include "sim/verdict/check_list.h"

namespace squall::scenarios {

inline const WaiverRule read_error_waiver{
    "read_error", WaiverBasis::fault, "durability_claims_true/false_damage_report producer_state_matches_log",
    "a broker treats records that it failed to read as corrupt until it has repaired them"};
inline const WaiverRule outdated_copy_waiver{
    "outdated_copy", WaiverBasis::fault, "durability_claims_true/false_outdated_copy",
    "after a loss, a wipe or a change of replicas, a replica of a compacted log may have to copy it again"};
inline const WaiverRule retention_raised_waiver{"retention_raised", WaiverBasis::workload,
                                                "isr_has_committed/retained_deleted tiered_deletes_safe/retained_deleted",
                                                "a deletion that began under the earlier retention may still complete"};
inline const WaiverRule peers_compacted_waiver{
    "peers_compacted", WaiverBasis::fault, "recovers/not_repaired",
    "in ZooKeeper mode, an in-sync follower cannot replace a corrupt log whose other replicas are compacted"};

// For ZooKeeper mode. Some replica of the log has been compacted below `cleaned_end`.
inline void waive_repair_if_compacted(CheckList& checks, NodeId server, const StoredDamage& damage, Offset cleaned_end) {
  if (damage.batch_start >= cleaned_end) return;
  checks.waivers().open(peers_compacted_waiver, log_subject(damage.log, server),
                        {checks.now(), "a replica has compacted the offsets of the corrupt batch"});
}

}  // namespace squall::scenarios
