// The waiver rules for replication and its recovery.
#pragma once

#include "sim/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule lost_records_truncated_waiver{"lost_records_truncated", WaiverBasis::fault,
                                                      "high_watermark_monotonic/truncated",
                                                      "a replica truncates committed records whose loss is permitted"};
inline const WaiverRule rebuild_at_limit_waiver{"rebuild_at_limit", WaiverBasis::fault, "recovers/isr_incomplete",
                                                "a rebuild is advancing at the limit of its throttle or hardware"};
inline const WaiverRule step_behind_rebuild_waiver{
    "step_behind_rebuild", WaiverBasis::fault, "steps_finish",
    "it waits for a rebuild that is advancing at its limit; raise run.duration to run the rest of it"};
inline const WaiverRule core_lost_data_waiver{"core_lost_data", WaiverBasis::fault, "core_recovers",
                                              "after a wipe or corruption, any server may have the only copy of some data"};
inline const WaiverRule core_lacks_tier_metadata_waiver{
    "core_lacks_tier_metadata", WaiverBasis::fault, "core_recovers",
    "a tiered partition needs its partition of __remote_log_metadata, which only the isolated broker can lead"};

}  // namespace squall::scenarios
