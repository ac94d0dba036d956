#include "sim/components/log/compaction_rules.h"

#include <algorithm>
#include <set>

namespace squall::components::log_search {
namespace {

// The next committed record of the same key below `end`, or `never`.
std::int64_t successor_of(const LogModel& model, const Record& record, std::int64_t end) {
  for (const Batch& batch : model.from(record.offset)) {
    for (const Record& later : batch.records) {
      if (later.offset >= end) return never;
      if (later.offset > record.offset && later.key == record.key && !model.is_aborted(batch)) return later.offset;
    }
  }
  return never;
}

struct CleaningAudit {
  void check_batch(const Batch& old, const Batch* kept, bool starts_epoch);
  void check_rewrite(const Batch& old, const Batch& kept);
  void check_removal(const Batch& old, const Record& record);

  ComponentRun& run;
  const LogModel& before;
  const CleaningLimits& limits;
  std::set<std::optional<std::string>> keys_with_value{};  // among the kept records so far
  std::set<std::int64_t> producers_with_data{};            // kept since their last marker
  std::set<std::string_view> removed_kinds{};
  std::int64_t first_offset = 0;
  std::int64_t evidence_end = 0;
};

void CleaningAudit::check_rewrite(const Batch& old, const Batch& kept) {
  const bool has_same_writer = kept.writer == old.writer && kept.encoding == old.encoding;
  run.expect(kept.last == old.last && kept.leader_epoch == old.leader_epoch && (has_same_writer || kept.records.empty()),
             "batch-changed", "the header of batch {} has changed", old.base);
  if (kept.records.empty()) return;
  std::int64_t newest_ms = -1;
  for (const Record& record : kept.records) {
    run.expect(std::ranges::count(old.records, record) == 1, "record-changed", "record {} has changed", record.offset);
    newest_ms = std::max(newest_ms, record.timestamp_ms);
  }
  run.expect_equal(kept.max_timestamp_ms, newest_ms, "batch-changed", "the largest timestamp of a cleaned batch");
  if (kept.delete_horizon_ms == old.delete_horizon_ms) return;
  const std::int64_t set_ms = kept.delete_horizon_ms - limits.delete_retention_ms;
  run.expect(old.delete_horizon_ms == never && set_ms >= limits.now_ms.least && set_ms <= limits.now_ms.most, "delete-horizon",
             "batch {} got the delete horizon {} at time {}", old.base, kept.delete_horizon_ms, limits.now_ms.most);
  run.expect(!old.writer.is_marker || !producers_with_data.contains(old.writer.producer), "delete-horizon",
             "marker {} got a delete horizon while its transaction has records", old.base);
}

void CleaningAudit::check_removal(const Batch& old, const Record& record) {
  run.expect(limits.min_lag_ms == 0 || limits.now_ms.most - record.timestamp_ms >= limits.min_lag_ms, "cleaned-too-early",
             "record {} was removed within min.compaction.lag.ms", record.offset);
  const bool is_marker = old.writer.is_marker;
  if (!record.key) return;
  if (before.is_aborted(old)) {
    evidence_end = std::max(evidence_end, before.transaction_at(old.writer.producer, old.base)->marker + 1);
    removed_kinds.insert("aborted");
    return;
  }
  // Unlike Kafka, Squall also waits until the other replicas have cleaned this far (docs/internals/compaction.md).
  const bool has_expired =
      old.delete_horizon_ms <= limits.now_ms.most && record.offset < std::min(limits.peer_cleaned_end, limits.removed_end);
  if (is_marker) {
    run.expect(has_expired && !producers_with_data.contains(old.writer.producer), "marker-lost",
               "marker {} was removed before it expired, or before its records", record.offset);
    removed_kinds.insert("markers");
  } else if (!record.value && has_expired && !keys_with_value.contains(record.key)) {
    removed_kinds.insert("tombstones");
  } else if (const std::int64_t successor = successor_of(before, record, limits.end);
             run.expect(successor != never, "record-lost", "{} {} was removed, the last stable one of key {}",
                        record.value ? "record" : "tombstone", record.offset, *record.key)) {
    evidence_end = std::max(evidence_end, successor + 1);
    removed_kinds.insert("replaced");
  }
}

void CleaningAudit::check_batch(const Batch& old, const Batch* kept, bool starts_epoch) {
  if (kept == nullptr || kept->bytes != old.bytes) {
    run.expect(old.last < limits.end, "batch-lost", "batch {} is {}, and was not cleanable", old.base,
               kept == nullptr ? "missing" : "different");
    if (kept != nullptr) check_rewrite(old, *kept);
    // Followers need these batches to reach the log end (KAFKA-17076) and, in Squall, to learn where each epoch starts.
    run.expect(kept != nullptr || (!starts_epoch && old.last + 1 < before.end), "boundary-batch-lost",
               "batch {} was removed, the first of its epoch or the last of the log", old.base);
    const auto writes = before.producer_writes.find(old.writer.producer);
    if (writes != before.producer_writes.end() && !writes->second.empty() && writes->second.back() == old.base) {
      run.expect(kept != nullptr && kept->writer == old.writer, "producer-batch-lost",
                 "batch {} was removed, the last of producer {}", old.base, old.writer.producer);
    }
  }
  for (const Record& record : old.records) {
    if (record.offset < first_offset) continue;
    if (kept == nullptr || kept->record_at(record.offset) == nullptr) {
      check_removal(old, record);
    } else {
      producers_with_data.insert(old.writer.producer);
      if (record.value && !before.is_aborted(old)) keys_with_value.insert(record.key);
    }
  }
  if (old.writer.is_marker) producers_with_data.erase(old.writer.producer);
}

}  // namespace

std::int64_t check_cleaning(ComponentRun& run, const LogModel& before, std::span<const Batch> stored, Range window,
                            const CleaningLimits& limits) {
  CleaningAudit audit{.run = run, .before = before, .limits = limits, .first_offset = window.least};
  stored = batches_from(stored, window.least);
  std::int32_t epoch = INT32_MAX;
  for (const Batch& old : before.from(window.least)) {
    if (std::max(old.base, window.least) >= window.most) break;
    const bool is_kept = !stored.empty() && stored[0].base == old.base;
    audit.check_batch(old, is_kept ? stored.data() : nullptr, std::exchange(epoch, old.leader_epoch) < old.leader_epoch);
    if (is_kept) stored = stored.subspan(1);
  }
  if (!stored.empty()) run.expect(false, "batch-appeared", "batch {} was removed earlier, or never written", stored[0].base);
  for (const std::string_view kind : audit.removed_kinds) run.result("removed_{}", kind);
  return audit.evidence_end;
}

void check_clean_section(ComponentRun& run, const LogModel& model, std::int64_t checkpoint) {
  std::set<std::string_view> keys;
  for (const Batch& batch : model.from(model.start)) {
    if (batch.base >= checkpoint) break;
    if (batch.writer.is_marker || model.is_aborted(batch)) continue;
    for (const Record& record : batch.records) {
      if (record.offset < model.start || record.offset >= checkpoint || !record.key) continue;
      run.expect(keys.insert(*record.key).second, "not-cleaned",
                 "record {} is below the cleaner checkpoint, but an older one of its key remains", record.offset);
    }
  }
}

void check_fully_cleaned(ComponentRun& run, const LogModel& model, const CleaningLimits& limits, bool has_made_pass) {
  for (const Batch& batch : model.from(model.start)) {
    if (batch.last >= limits.end) break;
    if (batch.writer.is_marker) continue;
    // As in Kafka, a new marker does not make cleaned records dirty again. The next pass removes them.
    if (!has_made_pass && model.is_aborted(batch) && model.transaction_at(batch.writer.producer, batch.base)->is_reopened)
      continue;
    const bool may_keep_tombstones =
        batch.delete_horizon_ms != never && (batch.delete_horizon_ms > limits.now_ms.least || limits.peer_cleaned_end != never);
    for (const Record& record : batch.records) {
      if (record.offset < model.start) continue;
      run.expect(record.key && !model.is_aborted(batch) && successor_of(model, record, limits.end) == never, "not-cleaned",
                 "the cleaner is idle, but obsolete record {} remains", record.offset);
      run.expect(record.value || may_keep_tombstones, "not-cleaned", "tombstone {} does not expire", record.offset);
    }
  }
}

}  // namespace squall::components::log_search
