#include "broker/share/core/share_partition.h"

#include <algorithm>
#include <iterator>

#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker::share {

using protocol::ErrorCode;

// One fetch, while it acquires.
struct SharePartition::Acquisition {
  const AcquireRequest& request;
  const GroupSettings& settings;
  Instant lock_end;
  std::int64_t left = request.records_max;
  std::vector<StateBatch> acquired{};
};

SharePartition::SharePartition(const Progress& stored, std::int64_t first_offset, std::int64_t delivery_limit)
    : start_{stored.start < 0 ? first_offset : stored.start} {
  SQUALL_ASSERT(start_ >= 0, "a share partition starts at an offset");
  // The next leader would choose another offset, and might skip records that were delivered but not acknowledged.
  if (stored.start < 0) {
    has_stored_start_ = false;
    ++version_;
  }
  for (const StateBatch& batch : stored.batches) {
    if (batch.last < end_) continue;
    if (batch.first > end_) extend(batch.first - 1, RecordState::available);
    const bool keeps_state = is_finished(batch.state) || batch.state == RecordState::archiving;
    extend(batch.last, keeps_state ? batch.state : RecordState::available);
    Range& range = ranges_.rbegin()->second;
    range.deliveries = std::max<std::int16_t>(batch.deliveries, 0);
    range.is_rejected = batch.state == RecordState::archiving && batch.deliveries < delivery_limit;  // the cause is not stored
    range.delivery_size = batch.size();
  }
  tidy();
}

SharePartition::Ranges::const_iterator SharePartition::range_at(std::int64_t offset) const {
  if (offset >= end_) return ranges_.end();
  return offset <= start_ ? ranges_.begin() : std::prev(ranges_.upper_bound(offset));
}

SharePartition::Ranges::iterator SharePartition::split(std::int64_t offset) {
  if (offset >= end_) return ranges_.end();
  if (offset <= start_) return ranges_.begin();
  const auto after = ranges_.upper_bound(offset);
  const auto whole = std::prev(after);
  if (whole->first == offset) return whole;
  const auto second = ranges_.emplace_hint(after, offset, whole->second);
  whole->second.last = offset - 1;
  return second;
}

void SharePartition::extend(std::int64_t last, RecordState state) {
  SQUALL_ASSERT(last >= end_, "a new range has records");
  ranges_.emplace_hint(ranges_.end(), end_, Range{.last = last, .state = state});
  end_ = last + 1;
}

void SharePartition::change(Range& range, RecordState state) {
  SQUALL_ASSERT(!is_finished(range.state), "a finished record never changes");
  range.state = state;
  range.member = {};
  range.lock_end = {};
  range.version = ++version_;
}

void SharePartition::tidy() {
  const std::int64_t before = start_;
  while (!ranges_.empty() && is_finished(ranges_.begin()->second.state)) {
    start_ = ranges_.begin()->second.last + 1;
    ranges_.erase(ranges_.begin());
  }
  if (start_ != before) ++version_;
  next_expiry_ = end_of_time;
  std::int64_t expected = start_;
  for (auto at = ranges_.begin(); at != ranges_.end(); ++at) {
    SQUALL_ASSERT(at->first == expected, "the ranges have no hole");
    Range& range = at->second;
    const auto is_alike = [&](const Range& next) {
      return next.state == range.state && next.deliveries == range.deliveries && next.lock_end == range.lock_end &&
             next.member == range.member && next.is_rejected == range.is_rejected &&
             (next.version <= stored_version_) == (range.version <= stored_version_);
    };
    for (auto next = std::next(at); next != ranges_.end() && is_alike(next->second); next = ranges_.erase(next)) {
      range.last = next->second.last;
      range.version = std::max(range.version, next->second.version);
      range.delivery_size = std::max(range.delivery_size, next->second.delivery_size);
    }
    if (range.state == RecordState::acquired) next_expiry_ = std::min(next_expiry_, range.lock_end);
    expected = range.last + 1;
  }
  SQUALL_ASSERT(expected == end_ && stored_start_ <= start_, "the ranges reach the end");
}

// ---- delivery ----

std::optional<std::int64_t> SharePartition::next_offset(const GroupSettings& settings) const {
  if (!has_stored_start_) return std::nullopt;
  const auto available = std::ranges::find_if(ranges_, [&](const auto& range) { return is_acquirable(range.second); });
  if (available != ranges_.end()) return available->first;
  if (room(settings) > 0) return end_;
  reached<"share: the window of a partition is full">();
  return std::nullopt;
}

std::int64_t SharePartition::count_available(const LogBatch& batch) const {
  if (!batch.is_deliverable) return 0;
  std::int64_t count = std::max<std::int64_t>(0, batch.last + 1 - std::max(batch.first, end_));
  for (auto at = range_at(batch.first); at != ranges_.end() && at->first <= batch.last; ++at) {
    if (is_acquirable(at->second)) count += std::min(at->second.last, batch.last) + 1 - std::max(at->first, batch.first);
  }
  return count;
}

void SharePartition::lock(Acquisition& fetch, Ranges::iterator at) {
  Range& range = at->second;
  SQUALL_ASSERT(is_acquirable(range), "only an available record is acquired");
  const std::int64_t records = range.last + 1 - at->first;
  activity_.delivered += records;
  if (range.deliveries > 0) activity_.redelivered += records;
  range.state = RecordState::acquired;
  range.deliveries = static_cast<std::int16_t>(std::min(range.deliveries + 1, INT16_MAX));
  range.member = fetch.request.member;
  range.lock_end = fetch.lock_end;
  fetch.left -= records;
  StateBatch* const previous = fetch.acquired.empty() ? nullptr : &fetch.acquired.back();
  if (previous != nullptr && previous->last + 1 == at->first && previous->deliveries == range.deliveries &&
      (fetch.request.is_exact || previous->size() < fetch.request.batch_size)) {
    previous->last = range.last;
  } else {
    fetch.acquired.push_back({at->first, range.last, RecordState::acquired, range.deliveries});
  }
  if (range.deliveries == 1) range.delivery_size = fetch.acquired.back().size();
}

// Records that have failed often are delivered in ever smaller parts, and alone at their last attempt. So one record that
// crashes its consumer does not take its neighbours to the delivery limit.
bool SharePartition::acquire_again(Acquisition& fetch, std::int64_t first, std::int64_t last) {
  const std::int64_t limit = fetch.settings.delivery_limit;
  const std::int64_t suspect_from = std::max<std::int64_t>(2, (limit + 1) / 2);
  for (auto at = split(first); at != ranges_.end() && at->first <= last; ++at) {
    const Range& range = at->second;
    if (!is_acquirable(range)) continue;
    std::int64_t records = std::min(range.last, last) + 1 - at->first;
    if (fetch.request.is_exact) records = std::min(records, fetch.left);
    const bool is_suspect = range.deliveries >= suspect_from;
    if (records == 0 || (is_suspect && !fetch.acquired.empty())) return false;
    if (is_suspect) {
      reached<"share: records that failed often are delivered in parts">();
      const std::int64_t halvings = std::min<std::int64_t>(range.deliveries - suspect_from + 1, 62);
      records = range.deliveries >= limit - 1 ? 1 : std::clamp<std::int64_t>(range.delivery_size >> halvings, 1, records);
    }
    split(at->first + records);
    lock(fetch, at);
    if (is_suspect) return false;
  }
  return true;
}

bool SharePartition::acquire_new(Acquisition& fetch, std::int64_t last) {
  const std::int64_t free = room(fetch.settings);
  const std::int64_t most = fetch.request.is_exact ? std::min(fetch.left, free) : INT32_MAX;
  if (free <= 0 || most <= 0) return false;
  extend(std::min(last, end_ + most - 1), RecordState::available);
  lock(fetch, std::prev(ranges_.end()));
  return end_ > last;
}

std::vector<StateBatch> SharePartition::acquire(const AcquireRequest& request, std::int64_t from,
                                                std::span<const LogBatch> batches, const GroupSettings& settings, Instant now) {
  SQUALL_ASSERT(has_stored_start_ && from <= end_, "a fetch reads from an offset that `next_offset` has returned");
  Acquisition fetch{request, settings, now + settings.lock_duration};
  for (const LogBatch& batch : batches) {
    if (fetch.left <= 0) break;
    archive_available(from, batch.is_deliverable ? batch.first - 1 : batch.last);
    const std::int64_t first = std::max(batch.first, from);
    from = std::max(from, batch.last + 1);
    if (!batch.is_deliverable) continue;
    if (!acquire_again(fetch, first, batch.last) || (batch.last >= end_ && !acquire_new(fetch, batch.last))) break;
  }
  tidy();
  return std::move(fetch.acquired);
}

void SharePartition::archive_available(std::int64_t first, std::int64_t last) {
  if (last < first || last < start_) return;
  if (last >= end_) extend(last, RecordState::available);
  const auto end = split(last + 1);
  for (auto at = split(first); at != end; ++at) {
    if (at->second.state == RecordState::available) change(at->second, RecordState::archived);
  }
}

void SharePartition::skip(std::int64_t first, std::int64_t last) {
  archive_available(first, last);
  tidy();
}

// ---- the end of a delivery ----

void SharePartition::release(Ranges::value_type& entry, const GroupSettings& settings) {
  Range& range = entry.second;
  SQUALL_ASSERT(range.state == RecordState::acquired, "only a locked record is released");
  if (range.deliveries < settings.delivery_limit) return change(range, RecordState::available);
  reached<"share: a record reaches its delivery limit">();
  if (!settings.dead_letter_topic.empty()) return change(range, RecordState::archiving);
  change(range, RecordState::archived);
  activity_.dropped.push_back({entry.first, range.last, range.state, range.deliveries});
}

ErrorCode SharePartition::check(const MemberId& member, const Acknowledgement& one, const GroupSettings& settings) const {
  if (one.last < start_) return ErrorCode::none;
  if (one.last >= end_) return ranges_.empty() ? ErrorCode::invalid_record_state : ErrorCode::invalid_request;
  if (one.type == AcknowledgeType::renew && !settings.may_renew) return ErrorCode::invalid_record_state;
  for (auto at = range_at(one.first); at != ranges_.end() && at->first <= one.last; ++at) {
    if (at->second.state != RecordState::acquired || at->second.member != member) {
      reached<"share: a member acknowledges a record that it has lost">();
      return ErrorCode::invalid_record_state;
    }
  }
  return ErrorCode::none;
}

ErrorCode SharePartition::acknowledge(const MemberId& member, std::span<const Acknowledgement> acknowledgements,
                                      const GroupSettings& settings, Instant now) {
  for (const Acknowledgement& one : acknowledgements) {
    if (const ErrorCode error = check(member, one, settings); error != ErrorCode::none) return error;
  }
  for (const Acknowledgement& one : acknowledgements) {
    const auto end = split(one.last + 1);
    for (auto at = split(one.first); at != end; ++at) {
      Range& range = at->second;
      const std::int64_t records = range.last + 1 - at->first;
      switch (one.type) {
        case AcknowledgeType::gap: change(range, RecordState::archived); break;
        case AcknowledgeType::accept:
          activity_.accepted += records;
          change(range, RecordState::acknowledged);
          break;
        case AcknowledgeType::release:
          activity_.released += records;
          release(*at, settings);
          break;
        case AcknowledgeType::reject:
          activity_.rejected += records;
          range.is_rejected = !settings.dead_letter_topic.empty();
          change(range, range.is_rejected ? RecordState::archiving : RecordState::archived);
          break;
        case AcknowledgeType::renew: range.lock_end = now + settings.lock_duration; break;
      }
    }
  }
  tidy();
  return ErrorCode::none;
}

void SharePartition::release_all(const MemberId& member, const GroupSettings& settings) {
  for (auto& range : ranges_) {
    if (range.second.state != RecordState::acquired || range.second.member != member) continue;
    reached<"share: a session ends with locked records">();
    release(range, settings);
  }
  tidy();
}

void SharePartition::expire_locks(const GroupSettings& settings, Instant now) {
  if (now < next_expiry_) return;
  reached<"share: a lock expires">();
  for (auto& range : ranges_) {
    if (range.second.state != RecordState::acquired || now < range.second.lock_end) continue;
    activity_.expired += range.second.last + 1 - range.first;
    release(range, settings);
  }
  tidy();
}

// ---- dead letters ----

std::optional<DeadLetters> SharePartition::next_dead_letters() const {
  for (const auto& [first, range] : ranges_) {
    if (range.state == RecordState::archiving && range.version <= stored_version_)
      return DeadLetters{{first, range.last, range.state, range.deliveries}, range.is_rejected};
  }
  return std::nullopt;
}

void SharePartition::finish_dead_letters(std::int64_t first, std::int64_t last) {
  const auto end = split(last + 1);
  for (auto at = split(first); at != end; ++at) {
    SQUALL_ASSERT(at->second.state == RecordState::archiving, "only its dead letter finishes such a record");
    at->second.is_rejected = false;
    change(at->second, RecordState::archived);
  }
  tidy();
}

// ---- storage ----

std::int64_t SharePartition::count_if(bool (*test)(RecordState)) const {
  std::int64_t count = 0;
  for (const auto& [first, range] : ranges_) count += test(range.state) ? range.last + 1 - first : 0;
  return count;
}

Progress SharePartition::unstored() const {
  Progress change{start_, static_cast<std::int32_t>(std::min<std::int64_t>(count_if(is_finished), INT32_MAX))};
  for (const auto& [first, range] : ranges_) {
    if (range.version <= stored_version_) continue;
    SQUALL_ASSERT(range.state != RecordState::acquired, "a record is acquired only after its last change is stored");
    change.batches.push_back({first, range.last, range.state, range.deliveries});
  }
  return change;
}

void SharePartition::stored(std::uint64_t version, std::int64_t start) {
  SQUALL_ASSERT(stored_version_ < version && version <= version_ && stored_start_ <= start, "writes are stored in order");
  stored_version_ = version;
  stored_start_ = start;
  has_stored_start_ = true;
  tidy();
}

}  // namespace squall::broker::share
