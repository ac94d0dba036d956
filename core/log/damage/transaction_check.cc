#include "core/log/damage/transaction_check.h"

#include <algorithm>
#include <mutex>
#include <ranges>
#include <span>
#include <utility>

#include "core/log/cleaner/pass.h"
#include "core/log/damage/examine.h"
#include "core/log/damage/segment_check.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/log/recovery/recovery_checkpoint.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

using FirstOffsets = std::map<ProducerId, Offset>;

Offset last_stable_after(const FirstOffsets& open, Offset marker) {
  return open.empty() ? marker + 1 : std::ranges::min(open | std::views::values);
}

// Drops the segments before the last one that has a producer snapshot. Returns the transactions that are open there.
std::optional<FirstOffsets> skip_to_snapshot(LogState& log, std::span<const std::shared_ptr<Segment>>& segments) {
  FirstOffsets open;
  for (std::size_t i = segments.size(); i-- > 0;) {
    const auto bytes = read_file(log.world, segments[i]->path(snapshot_suffix));
    if (!bytes) return std::nullopt;
    if (!*bytes) continue;
    const auto producers = decode_producer_snapshot(**bytes, segments[i]->base_offset());
    if (!producers) continue;
    for (const ProducerEntry& producer : *producers) {
      if (producer.current_txn_first_offset != no_offset) open[producer.producer_id] = producer.current_txn_first_offset;
    }
    segments = segments.subspan(i);
    break;
  }
  return open;
}

void replay_transactional(const protocol::RecordBatchView& batch, FirstOffsets& open, TransactionIndex& index) {
  if (!batch.is_control()) return (void)open.emplace(batch.producer_id(), batch.base_offset());
  const auto marker = marker_of(batch);
  if (!marker) return;
  const auto ended = open.extract(marker->producer_id);
  if (ended.empty() || marker->commit) return;
  index.append({marker->producer_id, ended.mapped(), marker->offset, last_stable_after(open, marker->offset)});
}

void report_bad_transaction_index(LogState& log, const Segment& segment, Offset end, std::string_view remedy) {
  log.world.emit(runtime::EventName::log_damaged, {{"partition", log.name()},
                                                   {"from", segment.base_offset().value()},
                                                   {"to", end.value()},
                                                   {"reason", "bad-transaction-index"},
                                                   {"remedy", remedy}});
}

// `index` covers the offsets below `end`. The caller holds `swapping`, and has loaded the segment's indexes.
IndexRebuild replace_transaction_index(LogState& log, Segment& segment, const TransactionIndex& old, TransactionIndex index,
                                       Offset end) {
  const Offset present_end = end_of_segment(log, segment);
  for (const TransactionIndex::Entry& entry : old.entries()) {
    if (entry.last_offset >= end && entry.last_offset < present_end) index.append(entry);
  }
  const bool was_withheld = segment.has_lost_transactions();
  if (!was_withheld && index.entries() == old.entries()) return IndexRebuild::unchanged;
  // A power cut can remove the unsynced indexes of a segment without aborted transactions. Nothing is lost then.
  // The broker itself discards the indexes of a damaged log, and has reported that damage already.
  const bool is_expected = index.entries().empty() || log.dir->damage_of(log.partition).has_value();
  const bool is_damage = !(was_withheld && segment.lacked_transactions_at_start() && is_expected);
  const std::string_view remedy =
      was_withheld ? "the broker rebuilds the index, which is missing or has changed; no consumer was affected"
                   : "the broker rebuilds the index; read_committed consumers may have received wrong records";
  segment.adopt_transactions(std::move(index));
  ++log.swaps;
  if (const auto removed = remove_recovery_checkpoint(log); !removed) {
    (void)log.failed(removed.error(), "repair");
    return IndexRebuild::postponed;
  }
  if (is_damage) report_bad_transaction_index(log, segment, end, remedy);
  // After a shortage the indexes stay in memory.
  if (const auto written = segment.sealed() ? segment.write_indexes(true) : runtime::Result<void>{}; !written) {
    if (written.error() != runtime::IoError::no_space && written.error() != runtime::IoError::too_many_open) {
      (void)log.failed(written.error(), "repair");
      return IndexRebuild::postponed;
    }
  } else if (const auto synced = log.world.sync_dir(log.path); !synced) {
    log.names_dirty = true;
  }
  if (!is_damage) return IndexRebuild::replaced;
  log.world.emit(
      runtime::EventName::log_repaired,
      {{"partition", log.name()}, {"end", log.log_end.value()}, {"from", segment.base_offset().value()}, {"to", end.value()}});
  return IndexRebuild::replaced;
}

// Attempts that fail on a corrupt batch take at most a twentieth of the time.
void rebuild_for_reader(LogState& log, const std::shared_ptr<Segment>& segment) {
  constexpr Duration pause = std::chrono::seconds{1};
  const Instant start = log.world.now();
  const bool is_first_attempt = std::exchange(log.next_index_rebuild, start + pause) == Instant{};
  const IndexRebuild result = rebuild_transaction_index(log, segment, [&](std::uint64_t /*bytes*/) {
    log.next_index_rebuild = log.world.now() + pause;  // so that other readers do not repeat the work
    yield_to_requests(log.world);
  });
  if (!segment->has_lost_transactions() || log.segment_of(segment->base_offset()) != segment) {
    log.next_index_rebuild = {};
  } else if (result == IndexRebuild::corrupt_batch) {
    log.next_index_rebuild = log.world.now() + std::max(pause, 20 * (log.world.now() - start));
    if (!is_first_attempt) return;
    report_bad_transaction_index(log, *segment, end_of_segment(log, *segment),
                                 "a corrupt batch prevents the rebuild, so read_committed fetches fail until it is repaired");
  }
}

}  // namespace

void TransactionCheck::add(const protocol::RecordBatchView& batch) {
  if (!batch.is_transactional() || batch.record_count() == 0) return;
  if (!batch.is_control()) {
    if (batch.last_offset() >= log_start_) open_.emplace(batch.producer_id(), batch.base_offset());
    return;
  }
  const auto marker = marker_of(batch);
  if (!marker) return;
  has_markers_ = true;
  const auto ended = open_.extract(marker->producer_id);
  if (marker->commit) {
    if (!ended.empty()) last_commits_[marker->producer_id] = marker->offset;
    return;
  }
  const auto commit = last_commits_.find(marker->producer_id);
  aborts_[marker->offset] = {
      .producer = marker->producer_id,
      .last_commit = commit == last_commits_.end() ? no_offset : commit->second,
      .first_record = ended.empty() ? std::nullopt : std::optional{ended.mapped()},
      .first_open = open_.empty() ? std::nullopt : std::optional{last_stable_after(open_, marker->offset)}};
}

bool TransactionCheck::has_open_transaction_below(Offset offset) const {
  return std::ranges::any_of(open_, [&](const auto& open) { return open.second < offset; });
}

bool TransactionCheck::compare(const TransactionIndex& index, Offset read_end, Offset segment_end) {
  has_markers_ = false;
  std::map<Offset, Abort> unmatched = std::exchange(aborts_, {});
  for (const TransactionIndex::Entry& entry : index.entries()) {
    if (entry.last_offset >= segment_end) return false;
    if (entry.last_offset >= read_end) continue;
    const auto found = unmatched.extract(entry.last_offset);
    if (found.empty()) return false;
    const Abort& abort = found.mapped();
    // A Kafka follower can store the start of a later transaction from the same append.
    const Offset last_stable_max = abort.first_open.value_or(std::max(entry.last_offset + 1, segment_end - 1));
    if (entry.producer_id != abort.producer || entry.last_stable_offset > last_stable_max) return false;
    if (entry.first_offset <= abort.last_commit || entry.first_offset > abort.first_record.value_or(entry.last_offset))
      return false;
  }
  return std::ranges::none_of(unmatched, [](const auto& abort) { return abort.second.first_record.has_value(); });
}

Offset end_of_segment(const LogState& log, const Segment& segment) {
  const auto next = std::ranges::upper_bound(log.segments, segment.base_offset(), {}, &Segment::base_offset);
  return next == log.segments.end() ? log.log_end : (*next)->base_offset();
}

IndexRebuild rebuild_transaction_index(LogState& log, const std::shared_ptr<Segment>& segment,
                                       const std::function<void(std::uint64_t bytes)>& on_read) {
  const auto is_unchanged = [&, swaps = log.swaps, truncations = log.truncations] {
    return log.usable() && !log.truncating && log.swaps == swaps && log.truncations == truncations &&
           log.segment_of(segment->base_offset()) == segment;
  };
  if (!is_unchanged()) return IndexRebuild::postponed;
  const std::vector<std::shared_ptr<Segment>> segments{log.segments.begin(), std::ranges::find(log.segments, segment) + 1};
  std::span<const std::shared_ptr<Segment>> replayed = segments;
  auto open = skip_to_snapshot(log, replayed);
  if (!open) return IndexRebuild::postponed;
  TransactionIndex index;
  Offset end = no_offset;
  for (const std::shared_ptr<Segment>& source : replayed) {
    if (!is_unchanged()) return IndexRebuild::postponed;
    if (!verify_for_use(log, source)) return IndexRebuild::corrupt_batch;
    index = {};
    end = end_of_segment(log, *source);
    const SegmentBounds bounds{.size = source->size(), .base = source->base_offset(), .next_base = end};
    const auto replay = [&](const protocol::RecordBatchView& batch) { replay_transactional(batch, *open, index); };
    const auto check =
        check_segment_file(log.world, *source->file(), bounds, {}, {.on_read = on_read, .on_transactional = replay});
    if (!check) return IndexRebuild::postponed;
    if (check->flaws.empty()) continue;
    (void)examine_for_use(log, source);
    return IndexRebuild::corrupt_batch;
  }
  // The switch of a move copies the index files under `writing`. The wait is bounded, because a removal of the log holds that
  // lock while it waits for the cleaner, which may be the caller.
  std::unique_lock<runtime::Mutex> no_switch;
  if (log.moves_in_progress > 0) {
    if (!log.writing.lock_until(log.world.now() + std::chrono::seconds{1})) return IndexRebuild::postponed;
    no_switch = std::unique_lock{log.writing, std::adopt_lock};
  }
  const auto inside = log.background.enter();
  if (!inside) return IndexRebuild::postponed;
  const std::scoped_lock turn{log.swapping};
  if (!is_unchanged() || !segment->load_indexes()) return IndexRebuild::postponed;
  const auto old = segment->transactions();
  if (!old || !is_unchanged() || segment->is_closing()) return IndexRebuild::postponed;
  const IndexRebuild result = replace_transaction_index(log, *segment, **old, std::move(index), end);
  log.used(segment);
  return result;
}

std::expected<const TransactionIndex*, LogError> load_transaction_index(LogState& log,
                                                                        const std::shared_ptr<Segment>& segment) {
  auto index = segment->transactions();
  if (index && segment->has_lost_transactions() && log.world.now() >= log.next_index_rebuild) {
    rebuild_for_reader(log, segment);
    index = segment->transactions();
  }
  if (!index && index.error().code == LogError::corrupt_message && !examine_for_use(log, segment))
    return std::unexpected(LogError::storage_error);
  if (!index) return log.failed(index.error(), "read");
  if (segment->has_lost_transactions()) return std::unexpected(LogError::storage_error);
  return *index;
}

}  // namespace squall::log
