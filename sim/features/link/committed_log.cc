#include "sim/features/link/committed_log.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/protocol/record_batch.h"

namespace squall::scenarios {
namespace {

std::uint64_t whole_batch_digest(const protocol::RecordBatchView& view) {
  return XXH3_64bits(view.bytes().data(), view.bytes().size());
}

LoggedBatch parse_one_batch(const protocol::RecordBatchView& view) {
  return std::move(parse_logged_batches(view.bytes()).front());
}

}  // namespace

CommittedLog::Index CommittedLog::preloaded_until(Offset offset) const {
  const std::int64_t batches = std::min(offset.value() / preload_.batch_records, preload_.batches);
  return batches <= 0 ? none : first_preloaded + static_cast<Index>(batches * preload_.batch_records);
}

Offset CommittedLog::preloaded_end(Index index) const {
  while (has_entry(index)) index = entries_[entries_[index].chain_start].parent;
  return end_of(index);
}

Offset CommittedLog::end_of(Index index) const {
  if (has_entry(index)) return entries_[index].batch.end;
  return Offset{index == none ? 0 : static_cast<std::int64_t>(index - first_preloaded)};
}

CommittedLog::Index CommittedLog::first_entry_above(Index index, Offset offset) const {
  Index found = none;
  while (has_entry(index) && end_of(index) > offset) {
    const Index start = entries_[index].chain_start;
    const auto chain = std::span{entries_}.subspan(start, index + 1 - start);
    const auto above = std::ranges::upper_bound(chain, offset, {}, [](const Entry& one) { return one.batch.end; });
    found = start + static_cast<Index>(above - chain.begin());
    index = entries_[found].parent;
  }
  return found;
}

std::int64_t CommittedLog::records_through(Index index) const {
  if (!has_entry(index)) return 0;
  const Entry& entry = entries_[index];
  return entry.records_before + (entry.batch.is_control() ? 0 : std::ssize(entry.batch.records));
}

CommittedLog::Backlog CommittedLog::backlog(Offset offset) const {
  Backlog result;
  if (const Index first = first_entry_above(head(), offset); first != none) {
    result = {records_through(head()) - entries_[first].records_before, entries_[first].committed_at};
  }
  const std::int64_t preloaded = preloaded_end(head()).value() - offset.value();
  return preloaded > 0 ? Backlog{result.records + preloaded, Instant{}} : result;
}

CommittedLog::Index CommittedLog::find_cleaned(const LoggedBatch& batch) const {
  Index found = none;
  const auto [first, last] = by_end_.equal_range(batch.end);
  for (auto at = first; at != last && batch.is_intact; ++at) {
    const LoggedBatch& original = entries_[at->second].batch;
    const auto is_original = [&](const LoggedRecord& record) {
      const LoggedRecord* const same = original.find(record.offset);
      return same != nullptr && same->digest == record.digest;
    };
    if (original.has_same_origin(batch) && std::ranges::all_of(batch.records, is_original)) found = at->second;
  }
  return found;
}

CommittedLog::Index CommittedLog::add(ByteView batches, Index previous, Instant now) {
  protocol::BatchCursor cursor{batches};
  for (protocol::RecordBatchView view; cursor.next(view);) {
    const std::uint64_t digest = whole_batch_digest(view);
    if (const auto known = by_digest_.find(digest); known != by_digest_.end()) {
      previous = known->second;
      continue;
    }
    LoggedBatch batch = parse_one_batch(view);
    if (!batch.is_intact) continue;
    if (const Index original = find_cleaned(batch); original != none) {
      previous = original;
      continue;
    }
    // This replica has deleted or cleaned the predecessor.
    if (end_of(previous) != batch.base) {
      const auto [first, last] = by_end_.equal_range(batch.base);
      previous = first == last ? preloaded_until(batch.base) : std::prev(last)->second;
      if (end_of(previous) != batch.base) previous = none;
    }
    for (const LoggedRecord& record : batch.records) {
      if (!record.key || batch.is_control()) continue;
      Offset& newest = newest_of_key_.try_emplace(*record.key, record.offset).first->second;
      newest = std::max(newest, record.offset);
    }
    by_digest_[digest] = entries_.size();
    by_end_.emplace(batch.end, entries_.size());
    const bool extends_chain = has_entry(previous) && previous == head();
    entries_.push_back({.batch = std::move(batch),
                        .parent = previous,
                        .committed_at = now,
                        .chain_start = extends_chain ? entries_[previous].chain_start : entries_.size(),
                        .records_before = records_through(previous)});
    previous = head();
  }
  return previous;
}

CommittedLog::Index CommittedLog::cut(Index index, Offset offset) const {
  if (const Index above = first_entry_above(index, offset); above != none) index = entries_[above].parent;
  return has_entry(index) ? index : preloaded_until(std::min(offset, end_of(index)));
}

std::vector<CommittedLog::Step> CommittedLog::path_to(Index last) const {
  using enum LoggedBatch::Kind;
  std::vector<Step> path;
  std::map<ProducerId, Outcome> by_next_marker;
  for (Index index = last; has_entry(index); index = entries_[index].parent) {
    const LoggedBatch& batch = entries_[index].batch;
    Outcome outcome = batch.is_control() ? Outcome::control : Outcome::visible;
    if (batch.kind == commit) by_next_marker[batch.producer] = Outcome::visible;
    if (batch.kind == abort) by_next_marker[batch.producer] = Outcome::aborted;
    if (batch.kind == transactional) outcome = by_next_marker.try_emplace(batch.producer, Outcome::open).first->second;
    path.push_back({index, outcome});
  }
  std::ranges::reverse(path);
  return path;
}

std::int64_t CommittedLog::records_missing(Index source, Index mirror) const {
  std::set<Index> kept;
  for (const Step& step : path_to(mirror)) {
    if (step.outcome == Outcome::visible) kept.insert(step.index);
  }
  std::int64_t records = std::max<std::int64_t>(0, preloaded_end(source).value() - preloaded_end(mirror).value());
  for (const Step& step : path_to(source)) {
    if (step.outcome == Outcome::visible && !kept.contains(step.index))
      records += std::ssize(entries_[step.index].batch.records);
  }
  return records;
}

std::optional<Offset> CommittedLog::first_needed_record(const Step& step, const LoggedBatch* kept) const {
  if (step.outcome != Outcome::visible) return std::nullopt;
  for (const LoggedRecord& record : entries_[step.index].batch.records) {
    const bool is_removable = !record.key || record.is_tombstone || newest_of_key_.at(*record.key) > record.offset;
    if (!is_removable && (kept == nullptr || kept->find(record.offset) == nullptr)) return record.offset;
  }
  return std::nullopt;
}

CommittedLog::Comparison CommittedLog::compare(ByteView batches, Offset log_start, bool compacted, PreloadedRange held,
                                               std::optional<Offset> own_from) const {
  Comparison result{.last = preloaded_until(Offset{held.end})};
  if (!compacted) log_start = std::max(log_start, Offset{held.from});
  const auto fail = [&](std::string problem) {
    result.problem = std::move(problem);
    return result;
  };
  std::map<Index, std::optional<LoggedBatch>> copies;  // with the batch, if a cleaner has changed it
  protocol::BatchCursor cursor{batches};
  for (protocol::RecordBatchView view; cursor.next(view);) {
    if (view.next_offset() <= log_start) continue;
    const auto exact = by_digest_.find(whole_batch_digest(view));
    Index index = exact == by_digest_.end() ? none : exact->second;
    std::optional<LoggedBatch> cleaned;
    if (index == none && compacted) index = find_cleaned(cleaned.emplace(parse_one_batch(view)));
    // An emptied batch has only its offsets and its epoch, and after a cutover both clusters may use the same ones.
    const bool is_anonymous = cleaned && cleaned->records.empty() && cleaned->producer == no_producer;
    if (is_anonymous && own_from && view.base_offset() >= *own_from) continue;
    if (index == none) {
      if (!result.first_local) result.first_local = view.base_offset();
      continue;
    }
    if (result.first_local) {
      return fail(fmt::format("has a batch at offset {} that the source never committed", *result.first_local));
    }
    // The files of deleted segments may go before the log start offset moves.
    if (result.last == none && !compacted) log_start = std::max(log_start, view.base_offset());
    copies.emplace(result.last = index, std::move(cleaned));
  }
  const Offset preloaded = preloaded_end(result.last);
  if (held.end > preloaded.value()) {
    return fail(fmt::format("joins two histories of the source: its preloaded batches do not precede the one at offset {}",
                            entries_[result.last].batch.base));
  }
  std::optional<Offset> missing;
  const Offset unheld = held.from > log_start.value() ? log_start : std::max(log_start, Offset{held.end});
  if (unheld < preloaded) missing = unheld;
  for (const Step& step : path_to(result.last)) {
    const LoggedBatch& original = entries_[step.index].batch;
    const auto copy = copies.extract(step.index);
    if (missing || original.end <= log_start || (copy && !copy.mapped())) continue;
    missing = compacted ? first_needed_record(step, copy ? &*copy.mapped() : nullptr) : original.base;
    if (missing < log_start) missing.reset();
  }
  if (!copies.empty()) {
    return fail(fmt::format("joins two histories of the source: its batch at offset {} does not precede the one at offset {}",
                            entries_[copies.begin()->first].batch.base, entries_[result.last].batch.base));
  }
  return missing ? fail(fmt::format("lacks the source's record at offset {}", *missing)) : result;
}

}  // namespace squall::scenarios
