// The waiver rules that the fault atlas opens.
#pragma once

#include "harness/model/history.h"
#include "harness/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule last_copy_lost_power_waiver{"last_copy_lost_power", WaiverBasis::fault, record_loss_checks,
                                                    "the last in-sync replica lost power; only flushed records are guaranteed"};
inline const WaiverRule last_copy_failed_sync_waiver{
    "last_copy_failed_sync", WaiverBasis::fault, record_loss_checks,
    "the last in-sync replica lost power or failed a sync; only flushed records are guaranteed"};
inline const WaiverRule last_copy_destroyed_waiver{"last_copy_destroyed", WaiverBasis::fault, record_loss_checks,
                                                   "the last intact replica was wiped or corrupted"};
inline const WaiverRule unclean_election_waiver{"unclean_election", WaiverBasis::fault, record_loss_checks,
                                                "an unclean leader election may lose any earlier record"};
inline const WaiverRule lossy_leader_waiver{"lossy_leader", WaiverBasis::fault, record_loss_checks,
                                            "the elected leader may have lost data, and no intact replica was in sync"};
inline const WaiverRule late_leader_waiver{"late_leader", WaiverBasis::fault, record_loss_checks,
                                           "a leader started its epoch after an election that lost records"};
inline const WaiverRule wiped_replica_electable_waiver{
    "wiped_replica_electable", WaiverBasis::fault, record_loss_checks,
    "a wiped replica could be elected, because no intact in-sync replica was available"};
inline const WaiverRule topic_lost_waiver{"topic_lost", WaiverBasis::fault, record_loss_checks,
                                          "the metadata was wiped or corrupted, so the topic may be gone"};
inline const WaiverRule corrupt_disk_served_waiver{"corrupt_disk_served", WaiverBasis::fault, record_loss_checks,
                                                   "a fault corrupted the disk of a replica"};
inline const WaiverRule no_intact_replica_waiver{"no_intact_replica", WaiverBasis::fault, record_loss_checks,
                                                 "a replica was corrupt or lacked files, and no intact one was in sync"};

}  // namespace squall::scenarios
