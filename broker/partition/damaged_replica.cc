#include "broker/partition/damaged_replica.h"

#include "core/log/damage/damage.h"
#include "core/log/damage/repair.h"

namespace squall::broker {

bool awaits_repair(const log::Log& log) { return log::damage_of(log).has_value(); }

void note_repair_progress(log::Log& log, LeaderEpoch leader_epoch, Offset leader_high_watermark) {
  const auto damage = log::damage_of(log);
  if (!damage || leader_high_watermark < Offset{0}) return;
  // A new leader's high watermark can be too low. A record of its epoch follows all that was committed before.
  const bool has_all_committed = log.latest_epoch() == leader_epoch && log.log_end_offset() >= leader_high_watermark;
  if (has_all_committed || (!damage->may_end_later && log.log_end_offset() >= damage->to)) log::complete_repair(log);
}

}  // namespace squall::broker
