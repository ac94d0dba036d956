#include "broker/replication/core/fetch_source.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/base/assert.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

// After a change of many leaders there are as many in it as partitions, and then few again.
template <class Element>
void empty_list(std::vector<Element>& list) {
  constexpr std::size_t kept_max = 1024;
  if (list.capacity() > kept_max) {
    list = std::vector<Element>{};  // `{}` alone would keep the room
  } else {
    list.clear();
  }
}

}  // namespace

bool FetchSource::reads_alike(const FollowerPosition& left, const FollowerPosition& right) const {
  return left.tag.leader_epoch == right.tag.leader_epoch && left.tag.fetch_offset == right.tag.fetch_offset &&
         left.last_fetched_epoch == right.last_fetched_epoch && left.log_start == right.log_start &&
         left.awaits_repair == right.awaits_repair && (!states_high_watermarks_ || left.high_watermark == right.high_watermark);
}

void FetchSource::put(const ReplicaKey& key, const FetchWish& wish) {
  Entry* entry = find(key);
  if (entry == nullptr) {
    auto fresh = std::make_unique<Entry>();
    entry = fresh.get();
    entry->key = key;
    entries_.set(key.topic_id, key.partition, std::move(fresh));
  }
  set_wish(*entry, wish);
}

bool FetchSource::renew(const ReplicaKey& key, const FetchWish& wish) {
  Entry* const entry = find(key);
  if (entry == nullptr || !entry->wish) return false;
  set_wish(*entry, wish);
  return true;
}

void FetchSource::set_wish(Entry& entry, const FetchWish& wish) {
  stop_backing_off(entry);
  entry.wish = wish;
  note_change(entry);
  if (wish.throttleable) {
    throttleable_.insert(entry.key);
  } else if (!throttleable_.empty()) {
    throttleable_.erase(entry.key);
  }
}

void FetchSource::remove(const ReplicaKey& key) {
  Entry* const entry = find(key);
  if (entry == nullptr) return;
  stop_backing_off(*entry);
  entry->wish.reset();
  note_change(*entry);
  throttleable_.erase(key);
}

void FetchSource::note_change(Entry& entry) {
  if (std::exchange(entry.changed, true)) return;
  changed_.push_back({entry.key, &entry});
}

void FetchSource::back_off(Entry& entry, Instant until) {
  stop_backing_off(entry);
  entry.backing_off = until;
  backing_off_.emplace(until, entry.key);
}

void FetchSource::stop_backing_off(Entry& entry) {
  if (entry.backing_off) backing_off_.erase({*entry.backing_off, entry.key});
  entry.backing_off.reset();
}

Instant FetchSource::next_ready() const { return backing_off_.empty() ? end_of_time : backing_off_.begin()->first; }

bool FetchSource::holds_throttled() const {
  return std::ranges::any_of(throttleable_, [&](const ReplicaKey& key) {
    const Entry& entry = *find(key);
    return !entry.told && !entry.backing_off;  // quota does not end a back-off
  });
}

void FetchSource::wake(Instant now, bool throttled) {
  while (!backing_off_.empty() && backing_off_.begin()->first <= now) {
    Entry& entry = *find(backing_off_.begin()->second);
    SQUALL_ASSERT(entry.backing_off == backing_off_.begin()->first, "an entry and the backoff queue have the same deadline");
    stop_backing_off(entry);
    note_change(entry);
  }
  if (throttled == throttled_) return;
  throttled_ = throttled;
  for (const ReplicaKey& key : throttleable_) note_change(*find(key));
}

bool FetchSource::settle(Entry& entry, Instant now, bool throttled) {
  const bool held = entry.wish && ((entry.wish->throttleable && throttled) || entry.wish->position.ready_at > now);
  if (entry.wish && !held) {
    const FollowerPosition& position = entry.wish->position;
    if (!entry.told || !reads_alike(*entry.told, position)) plan_.fetch.push_back({entry.key, position});
    if (!entry.told) ++told_;
    entry.told = position;
    return true;
  }
  if (entry.told) {
    SQUALL_ASSERT(told_ > 0, "every partition in the session is counted");
    plan_.forget.push_back(entry.key);
    entry.told.reset();
    --told_;
  }
  if (held && entry.wish->position.ready_at > now) back_off(entry, entry.wish->position.ready_at);
  return entry.wish.has_value();
}

// The source has forgotten all that it was told.
void FetchSource::forget_told() {
  entries_.for_each([this](const Uuid&, PartitionIndex, const std::unique_ptr<Entry>& entry) {
    if (!entry->told) return;
    entry->told.reset();
    note_change(*entry);
  });
  told_ = 0;
  lost_ = false;
}

void FetchSource::plan_changes(Instant now, bool throttled) {
  std::ranges::sort(changed_, {}, &Changed::key);
  for (const auto& [key, entry] : changed_) {
    SQUALL_ASSERT(entry->changed, "a changed partition is listed once");
    entry->changed = false;
    if (!settle(*entry, now, throttled)) entries_.erase(key.topic_id, key.partition);
  }
  empty_list(changed_);
}

// A new session serves in the order that the last one had come to.
void FetchSource::sort_by_turn() {
  std::vector<PlannedFetch>& fetch = plan_.fetch;
  std::vector<std::pair<std::uint64_t, std::size_t>> order;
  order.reserve(fetch.size());
  for (std::size_t i = 0; i < fetch.size(); ++i) order.emplace_back(find(fetch[i].key)->turn, i);
  std::ranges::sort(order);
  std::vector<PlannedFetch> sorted;
  sorted.reserve(fetch.size());
  for (const auto& [turn, index] : order) sorted.push_back(fetch[index]);
  fetch = std::move(sorted);
}

const FetchPlan* FetchSource::plan(Instant now, bool throttled) {
  SQUALL_ASSERT(!in_flight_, "one request is under way at a time");
  plan_.session_id = session_id_;
  plan_.session_epoch = session_epoch_;
  empty_list(plan_.fetch);
  empty_list(plan_.forget);
  wake(now, throttled);
  if (lost_) forget_told();
  plan_changes(now, throttled);
  if (session_epoch_ == 0) sort_by_turn();
  SQUALL_ASSERT(session_epoch_ != 0 || (plan_.fetch.size() == told_ && plan_.forget.empty()),
                "a full fetch lists the whole session and forgets nothing");
  check_invariants();
  if (told_ == 0 && plan_.forget.empty()) return nullptr;
  in_flight_ = true;
  return &plan_;
}

void FetchSource::start_over(std::int32_t session_to_close) {
  session_id_ = session_to_close;
  session_epoch_ = 0;
  lost_ = true;
}

void FetchSource::failed() {
  in_flight_ = false;
  start_over(session_id_);
}

bool FetchSource::answered(const FetchAnswerHead& head) {
  SQUALL_ASSERT(in_flight_, "only what was asked is answered");
  in_flight_ = false;
  if (head.error != ErrorCode::none) {
    start_over(head.error == ErrorCode::fetch_session_id_not_found ? 0 : session_id_);
    return false;
  }
  const bool full = session_epoch_ == 0;
  // A full answer without partitions is a broker that wants us to come back later (KIP-219).
  const bool known = std::ranges::all_of(head.partitions, [&](const ReplicaKey& key) { return tag_of(key).has_value(); });
  if (!known || (full && head.partitions.size() != told_)) {
    start_over(full ? 0 : session_id_);
    return false;
  }
  if (head.session_id == 0) {
    start_over(0);  // it keeps no session for us, or has closed it
    return true;
  }
  session_id_ = head.session_id;
  session_epoch_ = session_epoch_ == std::numeric_limits<std::int32_t>::max() ? 1 : session_epoch_ + 1;
  return true;
}

std::optional<FetchTag> FetchSource::tag_of(const ReplicaKey& key) const {
  const Entry* const entry = find(key);
  if (entry == nullptr || !entry->told) return std::nullopt;
  return entry->told->tag;
}

void FetchSource::got_records(const ReplicaKey& key) {
  Entry* const entry = find(key);
  if (entry != nullptr) entry->turn = ++turns_;
}

void FetchSource::check_invariants() const {
  SQUALL_ASSERT(told_ <= entries_.size(), "what the source has is known here");
  SQUALL_ASSERT(throttleable_.size() <= entries_.size() && backing_off_.size() <= entries_.size(),
                "no set outgrows the entries");
  SQUALL_ASSERT(session_epoch_ == 0 || (session_epoch_ > 0 && session_id_ != 0 && !lost_),
                "an incremental fetch has a live session");
}

}  // namespace squall::broker
