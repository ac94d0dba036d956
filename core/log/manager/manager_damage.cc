// Finds the logs that have less than their manifests and checkpoints say.
//
// No crash or power cut leads to a finding, because of the order of writes:
//   - A recovery point is checkpointed after its flush, and is lowered durably before a truncation.
//   - A log is listed in that checkpoint only once its directory and its first segment are durable.
//   - A removed log is renamed first. The renamed directory stays until the checkpoint no longer lists the log.
//   - A checkpoint stops listing a removed log before a log of the same name gets its directory.
#include <algorithm>

#include "core/base/reached.h"
#include "core/log/damage/damage_remedy.h"
#include "core/log/damage/examine.h"
#include "core/log/damage/transaction_check.h"
#include "core/log/manager/manager_state.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/recovery.h"

namespace squall::log {
namespace {

std::optional<Damage> lost_end(const LogState& log, const LoadInput& input, const RecoveryReport& report) {
  Damage lost{.kind = DamageKind::end_missing,
              .from = log.log_end,
              .to = input.recovery_point.value_or(Offset{0}),
              .last_epoch = std::max(report.last_epoch, input.listed ? input.listed->last_epoch : no_epoch),
              .may_end_later = !input.clean};
  if (!input.manifest && report.has(RecoveryCase::no_segment)) {
    // A power cut in another program's truncation can keep the deletion of the old segments and lose the new, empty one.
    if (!input.clean && report.has(RecoveryCase::deleted_file)) return std::nullopt;
    if (input.recovery_point && is_partition_log(log.partition)) {
      lost.to = std::max(known_end(lost.to, input.high_watermark), log.log_end + 1);
    }
  } else if (!input.clean && is_partition_log(log.partition) &&
             (report.has_lost_tail || std::ranges::count(report.missing, log.active().base_offset()) > 0)) {
    lost.to = std::max({lost.to, log.log_end, input.high_watermark.value_or(Offset{0})});
    return lost;
  }
  if (lost.to <= log.log_end) return std::nullopt;
  reached<"log: a start finds less than was flushed">();
  return lost;
}

// Reads the log up to its first gap.
bool has_every_record_from(LogState& log, Offset start) {
  return log.log_start <= start && std::ranges::all_of(log.segments, [&](const std::shared_ptr<Segment>& segment) {
           const SegmentBounds bounds{
               .size = segment->size(), .base = segment->base_offset(), .next_base = end_of_segment(log, *segment)};
           const auto check = check_segment_file(log.world, *segment->file(), bounds, log.epochs);
           return check && check->flaws.empty() && !check->gap && !check->shows_compaction;
         });
}

}  // namespace

void note_load_damage(LogState& log, const LoadInput& input, const RecoveryReport& report) {
  LogDir& dir = *log.dir;
  const auto add = [&](const Damage& damage) { dir.add_damage(log.partition, damage); };
  const auto add_whole_log = [&](DamageKind kind) {
    add({.kind = kind, .from = log.log_start, .to = std::max(input.recovery_point.value_or(Offset{0}), log.log_end)});
  };
  if (log.quarantined) return add_whole_log(DamageKind::unreadable);
  if (report.damage) add(*report.damage);
  if (log.needs_replay && dir.damage_of(log.partition).value_or(Damage{}).is_at_end()) add_whole_log(DamageKind::unreadable);
  // Gaps are normal in a compacted log, so only its manifest could show that they are no loss.
  if (!input.manifest && input.listed && input.listed->generation > 0 && dir.cleaned_end(log.partition) &&
      !has_every_record_from(log, input.listed->start)) {
    add_whole_log(DamageKind::outdated);
  }
  // A tiered log that has lost its checkpoints too no longer knows its remote records.
  if (!input.manifest && input.listed && log.config->may_be_tiered && input.listed->generation > 0 &&
      log.remote_start == no_offset && input.listed->start < log.log_start) {
    add({.kind = DamageKind::outdated, .from = input.listed->start, .to = log.log_end});
  }
  if (report.tail_gap && !report.damage)
    log.tail_gap = std::make_unique<LogState::TailGap>(*report.tail_gap, input.recovery_point.value_or(Offset{0}));
  if (const auto damage = dir.damage_of(log.partition)) distrust_segments(log, *damage);
  if (const auto lost = lost_end(log, input, report)) add(*lost);
}

void ManagerState::note_absent_logs() {
  const bool is_exact = was_clean && std::ranges::all_of(dirs, [](const auto& dir) { return dir->online(); });
  for (const AbsentLog& absent : std::exchange(absent_logs_, {})) {
    const std::shared_ptr<Log> moved = find(absent.partition);
    if (absent.is_retired && (!is_exact || moved != nullptr)) continue;
    if (moved == nullptr) {
      reached<"log: a start finds a log gone that held records">();
      absent.dir->add_damage(absent.partition, absent.damage);
    } else if (!moved->is_offline() && moved->log_end_offset() < absent.flushed) {
      moved->state().dir->add_damage(absent.partition,
                                     {.kind = DamageKind::end_missing, .from = moved->log_end_offset(), .to = absent.flushed});
    }
  }
}

// An operator may have moved or restored a log since its damage was listed.
void ManagerState::revise_damage(LogDir& dir) const {
  for (const auto& [partition, damage] : DamageList{dir.damage()}) {
    if (other_topic_logs_.contains(partition)) continue;  // each directory lists the damage of its own log
    const std::shared_ptr<Log> log = find(partition);
    if (log == nullptr && !damage.is_at_end()) {
      Damage missing = damage;
      missing.kind = DamageKind::directory_missing;
      dir.set_damage(partition, missing);
    }
    if (log == nullptr || log->is_offline()) continue;
    const bool is_restored = damage.is_at_end() && !damage.may_end_later && log->log_end_offset() >= damage.to;
    if (!is_restored && log->state().dir.get() == &dir) continue;
    dir.set_damage(partition, std::nullopt);
    if (!is_restored) log->state().dir->add_damage(partition, damage);
  }
}

void ManagerState::load_suspect_indexes(LogState& log) {
  for (const Offset base : std::vector{*log.suspects}) {
    const std::shared_ptr<Segment> segment = log.segment_of(base);
    if (segment != nullptr && !segment->is_damaged() && log.usable()) (void)load_transaction_index(log, segment);
  }
}

void ManagerState::settle_damage() {
  note_absent_logs();
  // Not during the load, because a rebuild may list damage, which writes the checkpoints.
  for (const auto& log : all()) load_suspect_indexes(log->state());
  for (const auto& dir : dirs) {
    if (dir->online()) revise_damage(*dir);
  }
  for (const auto& dir : dirs) {
    if (!dir->online() || dir->damage().empty()) continue;
    was_clean = false;
    previous_broker_epoch = -1;
    for (const auto& [partition, damage] : dir->damage()) {
      dir->report_damage(partition, is_partition_log(partition) ? listed_damage_remedy : metadata_damage_remedy);
    }
  }
}

}  // namespace squall::log
