// The waiver rules for replicas whose files are intact. Those for damaged files are in model/atlas_waivers.h.
#pragma once

#include "harness/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule read_error_waiver{
    "read_error", WaiverBasis::fault, "durability_claims_true/false_damage_report producer_state_matches_log",
    "a broker treats records that it failed to read as corrupt until it has repaired them"};
inline const WaiverRule retention_raised_waiver{"retention_raised", WaiverBasis::workload,
                                                "isr_has_committed/retained_deleted tiered_deletes_safe/retained_deleted",
                                                "a deletion that began under the earlier retention may still complete"};

}  // namespace squall::scenarios
