#include "core/log/recovery/opening.h"

#include <algorithm>
#include <mutex>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/log/damage/damage_remedy.h"
#include "core/log/damage/examine.h"
#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

// The cleanup policy may have changed since the gap was written.
bool compaction_explains_gaps(const LogState& log) { return may_be_compacted(log) || log.manifest.allows_gaps(); }

void judge_tail_gap(LogState& log, const Damage& gap) {
  if (gap.to != log.log_end) return;
  if (compaction_explains_gaps(log)) {
    // The checkpoints show that the log did reach these offsets.
    const Offset confirmed = std::max({gap.from, log.high_watermark, log.dir->cleaned_end(log.partition).value_or(Offset{0})});
    if (confirmed < gap.to) log.doubtful_from = confirmed;
    return;
  }
  if (!is_partition_log(log.partition)) log.doubtful_from = gap.from;
  if (const auto segment = log.segment_of(gap.to - 1)) segment->integrity.checksums.hash.reset();  // recovery has computed it
  log.dir->add_damage(log.partition, gap);
  distrust_segments(log, gap);
  log.dir->report_damage(log.partition, listed_damage_remedy);
}

}  // namespace

void finish_opening(LogState& log) {
  const std::lock_guard turn{log.writing};
  if (!log.usable()) return;
  for (const Offset base : *log.suspects) {
    const std::shared_ptr<Segment> segment = log.segment_of(base);
    if (segment != nullptr && !compaction_explains_gaps(log)) (void)examine_for_use(log, segment);
  }
  // Only the manifest could show that a gap is the cleaner's work.
  if (log.has_lost_manifest && !log.suspects->empty() && compaction_explains_gaps(log)) {
    const Damage whole{.kind = DamageKind::outdated, .from = log.log_start, .to = log.log_end};
    log.dir->add_damage(log.partition, whole);
    distrust_segments(log, whole);
    log.dir->report_damage(log.partition, listed_damage_remedy);
  }
  log.suspects.reset();
  if (const auto gap = std::exchange(log.tail_gap, nullptr)) judge_tail_gap(log, gap->range);
  SQUALL_ASSERT(!log.has_unchecked_gaps(), "the opening commit follows the check of the gaps");
  if (log.dir->damage_of(log.partition)) (void)log.dir->store_damage(Shortage::keeps_old);
  (void)log.commit(edit::Correction{}, Shortage::returns_error);
}

std::optional<Offset> take_doubtful_tail(Log& log) {
  return log.idle() != nullptr ? std::nullopt : std::exchange(log.state().doubtful_from, std::nullopt);
}

}  // namespace squall::log
