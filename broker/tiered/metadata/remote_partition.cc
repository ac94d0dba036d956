#include "broker/tiered/metadata/remote_partition.h"

#include <algorithm>

#include "base/assert.h"

namespace squall::broker {

bool are_valid_epochs(const std::vector<log::EpochStart>& epochs, Offset end) {
  log::EpochStart previous;
  for (const log::EpochStart& entry : epochs) {
    if (entry.epoch <= previous.epoch || entry.start <= previous.start || entry.start >= end) return false;
    previous = entry;
  }
  return !epochs.empty();
}

Offset end_in_lineage(const RemoteSegment& segment, const Lineage& lineage) {
  Offset end_in_segment = segment.end_offset;
  for (auto entry = segment.epochs.rbegin(); entry != segment.epochs.rend(); end_in_segment = entry->start, ++entry) {
    const auto own = std::ranges::lower_bound(lineage.epochs, entry->epoch, {}, &log::EpochStart::epoch);
    if (own == lineage.epochs.end() || own->epoch != entry->epoch) continue;
    const Offset end_in_log = own + 1 == lineage.epochs.end() ? lineage.end : std::min((own + 1)->start, lineage.end);
    const Offset shared_end = std::min(end_in_segment, end_in_log);
    if (shared_end > std::max(entry->start, own->start)) return shared_end;
  }
  return segment.start_offset;
}

void RemotePartition::add(RemoteSegment segment) {
  if (is_deleting_) return;
  metadata_offset_ = std::min(metadata_offset_, segment.metadata_offset);
  raise_fence(segment.metadata_offset);
  segment.state = RemoteSegmentState::copy_started;
  const Uuid id = segment.id;
  segments_.try_emplace(id, std::make_shared<const RemoteSegment>(std::move(segment)));
}

void RemotePartition::update(Uuid segment, RemoteSegmentState state) {
  const auto at = segments_.find(segment);
  if (at == segments_.end() || state <= at->second->state) return;
  if (state == RemoteSegmentState::copy_finished && is_deleting_) return;
  auto changed = std::make_shared<RemoteSegment>(*at->second);
  changed->state = state;
  const std::pair key{changed->end_offset, segment};
  if (state == RemoteSegmentState::copy_finished) {
    offsets_per_segment_max_ = std::max(offsets_per_segment_max_, changed->end_offset - changed->start_offset);
    finished_.emplace(key, changed);
  } else if (finished_.erase(key) > 0) {
    deleted_end_ = std::max(deleted_end_, changed->end_offset);
  }
  if (state == RemoteSegmentState::delete_finished) {
    segments_.erase(at);
  } else {
    at->second = std::move(changed);
  }
  SQUALL_ASSERT(finished_.size() <= segments_.size(), "every finished copy is a segment");
}

void RemotePartition::abort(Uuid segment) {
  const auto at = segments_.find(segment);
  if (at == segments_.end() || at->second->state != RemoteSegmentState::copy_started) return;
  update(segment, RemoteSegmentState::delete_started);
  constexpr std::size_t aborted_max = 256;
  if (aborted_.size() == aborted_max) aborted_.erase(aborted_.begin());
  aborted_.push_back(segment);
}

void RemotePartition::start_deletion() { is_deleting_ = true; }

void RemotePartition::finish_deletion(std::int64_t time_ms) {
  is_deleting_ = true;
  if (!deleted_at_ms_) deleted_at_ms_ = time_ms;
  segments_.clear();
  finished_.clear();
  aborted_ = std::vector<Uuid>{};
}

RemoteSegmentRef RemotePartition::segment(Uuid id) const {
  const auto at = segments_.find(id);
  return at == segments_.end() ? nullptr : at->second;
}

template <class Visit>
void RemotePartition::for_each_containing(Offset offset, Visit visit) const {
  if (offset < Offset{0} || offset == Offset{INT64_MAX}) return;
  for (auto at = finished_.lower_bound({offset + 1, Uuid{}});
       at != finished_.end() && at->first.first - offset <= offsets_per_segment_max_; ++at) {
    if (at->second->start_offset <= offset) visit(at->second);
  }
}

std::optional<RemoteSpan> RemotePartition::find(Offset offset, const Lineage& lineage) const {
  RemoteSpan best{.segment = nullptr, .from = offset, .to = offset};
  for_each_containing(offset, [&](const RemoteSegmentRef& segment) {
    const Offset end = end_in_lineage(*segment, lineage);
    if (end > best.to || (end == best.to && end == segment->end_offset)) best = {.segment = segment, .from = offset, .to = end};
  });
  return best.segment == nullptr ? std::nullopt : std::optional{std::move(best)};
}

std::vector<RemoteSpan> RemotePartition::spans(Offset from, Offset to, const Lineage& lineage) const {
  std::vector<RemoteSpan> found;
  while (from < to) {
    if (auto span = find(from, lineage)) {
      from = span->to;
      found.push_back(*std::move(span));
      continue;
    }
    Offset next = to;
    for (auto at = finished_.lower_bound({from + 1, Uuid{}});
         at != finished_.end() && at->first.first - next < offsets_per_segment_max_; ++at) {
      if (at->second->start_offset > from) next = std::min(next, at->second->start_offset);
    }
    from = next;
  }
  return found;
}

Offset RemotePartition::copied_end(Offset from, const Lineage& lineage) const {
  for (Offset end = from;; from = end) {
    for_each_containing(from, [&](const RemoteSegmentRef& segment) {
      if (end_in_lineage(*segment, lineage) == segment->end_offset) end = std::max(end, segment->end_offset);
    });
    if (end == from) return end;
  }
}

}  // namespace squall::broker
