#include "core/log/damage/examine.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/base/reached.h"
#include "core/log/cleaner/pass.h"
#include "core/log/damage/damage_remedy.h"
#include "core/log/damage/transaction_check.h"
#include "core/log/files.h"
#include "core/log/manifest/tail_gap.h"
#include "core/log/partition/log_state.h"
#include "core/log/recovery/recovery.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

class SegmentExaminer {
 public:
  SegmentExaminer(LogState& log, std::shared_ptr<Segment> segment) : log_{log}, segment_{std::move(segment)} {}

  std::optional<Examination> run(SegmentCheckHooks hooks) {
    copy_unchecked_indexes();
    if (!is_unchanged()) return std::nullopt;
    // An append moves the size, the hash and the log end together, and changes no earlier byte.
    result_.end = {segment_->size(), end_of_segment(log_, *segment_)};
    result_.expected_hash = segment_->integrity.checksums.hash;
    const LeaderEpochs epochs = log_.epochs;
    hooks.on_batch = [this](const BatchInfo& batch) { add(batch); };
    const SegmentBounds bounds{.size = std::min(result_.end.position, segment_->file()->size().value_or(UINT64_MAX)),
                               .base = segment_->base_offset(),
                               .next_base = result_.end.offset,
                               .skips_read_errors = true};
    auto check = check_segment_file(log_.world, *segment_->file(), bounds, epochs, hooks);
    if (check && std::ranges::count(check->flaws, FlawKind::bad_leader_epoch, &SegmentFlaw::kind) > 0 &&
        batches_outvote(epochs, bounds)) {
      log_.world.emit(runtime::EventName::checkpoint_ignored, {{"partition", log_.name()}, {"file", epoch_checkpoint_name}});
      result_.runs.clear();
      hash_ = matched_entries_ = 0;
      check =
          check_segment_file(log_.world, *segment_->file(), bounds, {}, {.on_read = hooks.on_read, .on_batch = hooks.on_batch});
    }
    result_.is_foreign =
        (!check || first_batch_ != segment_->integrity.checksums.first_batch) && is_foreign_file(log_, *segment_);
    if (!is_unchanged()) return std::nullopt;
    using enum runtime::IoError;
    if (!check && check.error() != io_failure && check.error() != invalid_argument && check.error() != not_found)
      return std::nullopt;
    check ? judge(*check) : result_.flaws.push_back(whole(FlawKind::read_error));
    if (result_.is_foreign) {
      result_.flaws = {whole(FlawKind::bad_hash)};
      result_.runs.clear();
    }
    find_certain_parts();
    segment_->integrity.is_wholly_untrusted = std::ranges::count(result_.flaws, FlawKind::bad_hash, &SegmentFlaw::kind) > 0;
    segment_->integrity.is_emptied = bounds.size == 0 && result_.end.position > 0;
    if (!result_.flaws.empty() || segment_->is_damaged())
      segment_->integrity.certain = std::make_shared<const std::vector<BatchRun>>(result_.certain);
    result_.flaws.empty() ? confirm() : report();
    return std::move(result_);
  }

 private:
  [[nodiscard]] bool is_unchanged() const { return is_current_segment(log_, segment_) && log_.truncations == truncations_; }

  [[nodiscard]] SegmentFlaw whole(FlawKind kind) const {
    return {.kind = kind, .end_position = result_.end.position, .from = segment_->base_offset(), .to = result_.end.offset};
  }

  // An adopted checkpoint can lack an epoch. Corruption does not change several batches and keep their epochs in order.
  [[nodiscard]] bool batches_outvote(const LeaderEpochs& epochs, const SegmentBounds& bounds) const {
    constexpr int votes_min = 3;
    // The quorum relies on its checkpoint, and serves no batch that contradicts it. A snapshot must replace such batches.
    if (!is_partition_log(log_.partition)) return false;
    BatchScanner scanner{*segment_->file(), 0, bounds.size};
    int votes = 0;
    LeaderEpoch previous = no_epoch;
    bool is_below_next_epoch = true;
    for (BatchInfo batch; scanner.next(batch).value_or(false); previous = batch.leader_epoch) {
      if (batch.leader_epoch < previous) return false;
      const LeaderEpoch listed = epochs.at(batch.base_offset);
      if (listed == no_epoch || listed == batch.leader_epoch) continue;
      ++votes;
      is_below_next_epoch =
          is_below_next_epoch && listed < batch.leader_epoch && batch.leader_epoch <= epochs.at(result_.end.offset);
    }
    // Recovery lets an epoch that began in a gap start at the next segment. No hash is known for the file that fills the gap.
    const bool fills_gap = segment_->is_damaged() && !segment_->integrity.checksums.hash && is_below_next_epoch &&
                           epochs.at(result_.end.offset - 1) != epochs.at(result_.end.offset) && votes > 0 &&
                           segment_->size() >= segment_->integrity.recorded_size.value_or(0);
    return votes >= votes_min || fills_gap;
  }

  // Indexes from another program have no checksum, so they are compared with the batches.
  void copy_unchecked_indexes() {
    if (segment_->integrity.trust != SegmentTrust::unverified || segment_->integrity.checksums.offsets) return;
    if (segment_->load_indexes()) indexes_ = *segment_->indexes();
    log_.used(segment_);
  }

  void add(const BatchInfo& batch) {
    hash_ += batch_hash(batch);
    if (batch.position == 0) first_batch_ = batch.crc;
    max_timestamp_ms_ = std::max(max_timestamp_ms_, batch.max_timestamp_ms);
    const SegmentPoint start{batch.position, batch.base_offset};
    if (result_.runs.empty() || result_.runs.back().to != start) result_.runs.push_back({.from = start});
    result_.runs.back().to = {batch.position + batch.bytes, batch.next_offset()};
    segment_->note_batch_size(batch.bytes);
    if (!indexes_ || matched_entries_ == indexes_->offsets.entries().size()) return;
    const OffsetIndex::Entry& entry = indexes_->offsets.entries()[matched_entries_];
    if (std::cmp_equal(entry.position, batch.position) && segment_->base_offset() + entry.relative_offset >= batch.base_offset)
      ++matched_entries_;
  }

  void judge(const SegmentCheck& check) {
    result_.flaws = check.flaws;
    result_.records_end = check.end;
    const bool is_plain = !may_be_compacted(log_);
    if (!result_.flaws.empty()) {
      const bool is_short = segment_->size() < segment_->integrity.recorded_size.value_or(0);
      if (check.gap && (is_short || (is_plain && !result_.expected_hash && !check.shows_compaction)))
        result_.flaws.push_back(*check.gap);
      return;
    }
    if (result_.expected_hash == hash_) return;
    const std::uint64_t size = result_.runs.empty() ? 0 : result_.runs.back().to.position;
    const std::uint64_t recorded = segment_->integrity.recorded_size.value_or(result_.end.position);
    // After the loss of a segment that no manifest listed, only the offsets show whether its restored file closes the gap.
    const bool is_restored = !result_.expected_hash && size > 0 && recorded == unknown_segment_size;
    const bool precedes_loss = !result_.expected_hash && size > 0 && recorded == size + unknown_segment_size;
    if (check.gap && (size < recorded || is_restored || (is_plain && !check.shows_compaction && !is_copied_gap(*check.gap))))
      return result_.flaws.push_back(*check.gap);
    if (result_.expected_hash || (size < recorded && !precedes_loss) || (is_restored && check.shows_compaction))
      return result_.flaws.push_back(whole(FlawKind::bad_hash));
    // Without a hash, a raised base offset in the last batch passes for compaction. A start has listed it.
    const bool is_consecutive = result_.runs.empty() || result_.runs.back().from.offset == segment_->base_offset();
    if (is_plain && segment_->is_damaged() && !is_consecutive && !is_below_damage(result_.runs.back()))
      result_.flaws.push_back(whole(FlawKind::bad_offset));
  }

  // Recovery accepts a gap that is too large for one segment, and drops the hash before it. The policy may have changed since.
  [[nodiscard]] bool is_copied_gap(const SegmentFlaw& gap) const {
    const bool is_copied = !result_.expected_hash && log_.manifest.allows_gaps() && gap.to == result_.end.offset &&
                           !is_lost_tail_range(gap.from, result_.end.offset, Offset{0});
    if (is_copied) reached<"regression: a segment without a hash precedes a copied gap">();
    return is_copied;
  }

  // No CRC covers a base offset. The segment's bounds confirm the offsets of a run that touches one. A compacted segment has
  // too many gaps for that. Its offsets count as right if they are in order, and other flaws explain the wrong hash.
  void find_certain_parts() {
    const auto has_flaw = [this](FlawKind kind) { return std::ranges::count(result_.flaws, kind, &SegmentFlaw::kind) > 0; };
    const SegmentPoint first{0, segment_->base_offset()};
    const auto keep = [this](const BatchRun& part) {
      if (part.from.offset < part.to.offset) result_.certain.push_back(part);
    };
    if (result_.flaws.empty()) return result_.certain.push_back({.from = first, .to = result_.end});
    if (has_flaw(FlawKind::bad_hash)) return;
    if (!may_be_compacted(log_) || has_flaw(FlawKind::bad_offset)) {
      for (const BatchRun& run : result_.runs) {
        if (run.from == first || (run.to == result_.end && run.from.position >= result_.flaws.back().end_position)) keep(run);
      }
      return;
    }
    SegmentPoint from = first;
    bool was_searched = false;  // the search for the next batch can find one inside a record's value
    for (const SegmentFlaw& flaw : result_.flaws) {
      if (!was_searched) keep({.from = from, .to = {flaw.position, flaw.from}});
      from = {flaw.end_position, flaw.to.value_or(result_.end.offset)};
      was_searched = flaw.kind == FlawKind::bad_length || flaw.kind == FlawKind::read_error;
    }
    // A file that has also lost its end has no flaw there.
    const bool is_whole =
        !segment_->integrity.recorded_size && !result_.runs.empty() && result_.runs.back().to.position == result_.end.position;
    if (!result_.runs.empty()) keep({.from = from, .to = is_whole ? result_.end : result_.runs.back().to});
  }

  [[nodiscard]] bool is_below_damage(const BatchRun& run) const {
    return run.from.offset <= log_.dir->damage_of(log_.partition).value_or(Damage{}).from;
  }

  void confirm() {
    if (segment_->is_damaged()) return;
    const bool has_wrong_index =
        indexes_ && (matched_entries_ < indexes_->offsets.entries().size() || indexes_->max_timestamp_ms < max_timestamp_ms_);
    if (has_wrong_index) {
      log_.world.emit(runtime::EventName::checkpoint_ignored, {{"partition", log_.name()}, {"file", index_suffix}});
      if (!segment_->rebuild_indexes() || !is_unchanged() || segment_->is_damaged()) return;
    }
    segment_->integrity.trust = SegmentTrust::verified;
    if (first_batch_) segment_->integrity.checksums.first_batch = first_batch_;
    if (result_.expected_hash || segment_->size() != result_.end.position) return;
    segment_->integrity.checksums.hash = hash_;
  }

  // The metadata log is repaired from the state in memory, by its own scrubber.
  void report() {
    if (segment_->is_damaged() || !is_partition_log(log_.partition)) return;
    segment_->integrity.trust = SegmentTrust::damaged;
    for (const SegmentFlaw& flaw : result_.flaws) {
      const Damage found{
          .kind = flaw.kind == FlawKind::offsets_missing ? DamageKind::segment_missing : DamageKind::corrupt_batch,
          .from = flaw.from,
          .to = flaw.to.value_or(result_.end.offset)};
      log_.dir->add_damage(log_.partition, found);
      log_.world.emit(runtime::EventName::log_damaged, {{"partition", log_.name()},
                                                        {"from", found.from.value()},
                                                        {"to", found.to.value()},
                                                        {"reason", to_string(flaw.kind)},
                                                        {"remedy", listed_damage_remedy}});
    }
    (void)log_.dir->store_damage(Shortage::keeps_old);
  }

  LogState& log_;
  std::shared_ptr<Segment> segment_;
  std::uint64_t truncations_ = log_.truncations;
  Examination result_;
  std::uint64_t hash_ = 0;
  std::optional<std::uint32_t> first_batch_;
  std::int64_t max_timestamp_ms_ = -1;
  std::optional<IndexBuilder> indexes_;
  std::size_t matched_entries_ = 0;
};

}  // namespace

bool may_be_compacted(const LogState& log) { return log.config->cleanup_compact || log.dir->cleaned_end(log.partition); }

bool is_current_segment(const LogState& log, const std::shared_ptr<Segment>& segment) {
  return log.usable() && !log.truncating && log.segment_of(segment->base_offset()) == segment;
}

bool is_foreign_file(const LogState& log, Segment& segment) {
  const std::optional<std::uint32_t> expected = segment.integrity.checksums.first_batch;
  if (!expected) return false;
  BatchScanner scanner{*segment.file(), 0, segment.size()};
  BatchInfo first;
  if (!scanner.next(first).value_or(false)) return false;
  const auto is_same_start = [&](const SegmentRecord& earlier) {
    return earlier.base == segment.base_offset() && earlier.checksums.first_batch == first.crc;
  };
  if (first.crc == *expected || std::ranges::any_of(log.manifest.earlier_segments(), is_same_start)) {
    segment.integrity.is_first_batch_checked = true;
    return false;
  }
  return segment.verify(first).has_value() && segment.integrity.checksums.first_batch == expected;
}

std::optional<Examination> examine_segment(LogState& log, const std::shared_ptr<Segment>& segment, SegmentCheckHooks hooks) {
  constexpr std::uint64_t yield_bytes = std::uint64_t{64} << 10U;
  if (!hooks.on_read) {
    hooks.on_read = [&log](std::uint64_t bytes) {
      if (bytes >= yield_bytes) yield_to_requests(log.world);
    };
  }
  return SegmentExaminer{log, segment}.run(std::move(hooks));
}

bool examine_for_use(LogState& log, const std::shared_ptr<Segment>& segment) {
  if (!is_partition_log(log.partition)) return false;
  if (segment->integrity.trust == SegmentTrust::verified) {
    segment->integrity.trust = SegmentTrust::unverified;
    segment->integrity.checked = {};
    segment->integrity.appended_from.reset();
  }
  return verify_for_use(log, segment);
}

bool verify_for_use(LogState& log, const std::shared_ptr<Segment>& segment) {
  if (segment->integrity.trust == SegmentTrust::unverified) {
    const std::lock_guard turn{log.examining};
    if (segment->integrity.trust == SegmentTrust::unverified) (void)examine_segment(log, segment);
  }
  return segment->integrity.trust == SegmentTrust::verified;
}

void distrust_segments(LogState& log, const Damage& damage) {
  if (damage.is_at_end() || !is_partition_log(log.partition)) return;
  for (const auto& segment : log.segments) {
    if (segment->base_offset() < damage.to && end_of_segment(log, *segment) > damage.from)
      segment->integrity.trust = SegmentTrust::damaged;
  }
}

void limit_damage(LogState& log, Offset old_end, Offset offset) {
  auto damage = log.dir->damage_of(log.partition);
  if (!damage || damage->lacks_end(old_end) || damage->to <= offset) return;
  damage->to = offset;
  damage->from = std::min(damage->from, offset);
  log.dir->set_damage(log.partition, damage);
}

std::expected<void, LogError> rebuild_producers(LogState& log) {
  const auto discarded = std::ranges::find_if(log.segments, &Segment::lacked_transactions_at_start);
  std::optional<Offset> transactions_from;
  if (log.needs_replay && discarded != log.segments.end()) transactions_from = (*discarded)->base_offset();
  if (auto replayed = replay_producers(log, to_ms(log.world.wall_now()), transactions_from); !replayed)
    return log.failed(replayed.error(), "replay producers");
  log.producers.on_high_watermark(log.high_watermark);
  return {};
}

void postpone_replay(LogState& log) {
  log.needs_replay = true;
  const Damage suspected{.kind = DamageKind::corrupt_batch, .from = log.active().base_offset(), .to = log.log_end};
  if (!is_partition_log(log.partition)) return;
  if (!log.dir->damage_of(log.partition).value_or(Damage{}).is_at_end()) return;
  log.dir->add_damage(log.partition, suspected);
  distrust_segments(log, suspected);
  log.dir->report_damage(log.partition, listed_damage_remedy);
  (void)log.dir->store_damage(Shortage::keeps_old);
}

}  // namespace squall::log
