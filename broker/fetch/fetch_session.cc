#include "broker/fetch/fetch_session.h"

#include <algorithm>
#include <limits>

#include "broker/partition/core/leader_state.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

void FetchPartitionState::notified() { session->make_due(*this); }

void FetchPartitionState::noted() { session->line_up(*this); }

void FetchSession::Line::push(FetchPartitionState& partition) {
  partition.previous = last;
  partition.next = nullptr;
  (last == nullptr ? first : last->next) = &partition;
  last = &partition;
}

void FetchSession::Line::erase(FetchPartitionState& partition) {
  SQUALL_ASSERT((partition.previous == nullptr ? first : partition.previous->next) == &partition,
                "a partition is removed from the list that contains it");
  (partition.previous == nullptr ? first : partition.previous->next) = partition.next;
  (partition.next == nullptr ? last : partition.next->previous) = partition.previous;
}

void FetchSession::set_place(const FetchKey& key, std::optional<Member> place) {
  if (by_topic_id_) {
    by_id_.set(key.topic_id, key.partition, place);
  } else {
    by_name_.set(key.topic, key.partition, place);
  }
}

void FetchSession::put(const FetchPartition& partition) {
  const std::optional<Member> at = find(partition.key);
  if (!at) {
    FetchPartitionState& fresh = partitions_.emplace_back(*this, partition);
    fresh.turn = ++turns_;
    set_place(partition.key, std::prev(partitions_.end()));
    return make_due(fresh);
  }
  FetchPartitionState& state = **at;
  if (state.request.current_leader_epoch != partition.current_leader_epoch) state.told_high_watermark = no_offset;
  state.request = partition;
  make_due(state);
}

void FetchSession::forget(const FetchKey& key) {
  const std::optional<Member> at = find(key);
  if (!at) return;
  leave_line(**at);
  set_place(key, std::nullopt);
  partitions_.erase(*at);
}

void FetchSession::read_by(const FetchReader& reader) {
  if (reader_ != reader) make_all_due();
  reader_ = reader;
}

void FetchSession::make_all_due() {
  for (FetchPartitionState& partition : partitions_) make_due(partition);
}

void FetchSession::leave_line(FetchPartitionState& partition) {
  if (partition.place == Place::due) due_.erase(partition);
  if (partition.place == Place::taken) taken_.erase(partition);
  partition.place = Place::quiet;
}

void FetchSession::line_up(FetchPartitionState& partition) {
  SQUALL_ASSERT(partition.session == this, "a partition is queued in its own session");
  if (partition.place == Place::due) return;
  leave_line(partition);
  partition.place = Place::due;
  due_.push(partition);
}

// One that was due already may have been noted only.
void FetchSession::make_due(FetchPartitionState& partition) {
  line_up(partition);
  has_news_ = true;
  changes_.notify();
}

const std::vector<FetchPartitionState*>& FetchSession::take() {
  std::vector<FetchPartitionState*>& taken = last_taken_;
  taken.clear();
  has_news_ = false;
  bool in_order = true;
  while (due_.first != nullptr) {
    FetchPartitionState& partition = *due_.first;
    SQUALL_ASSERT(partition.place == Place::due, "the due list has only due partitions");
    leave_line(partition);
    partition.place = Place::taken;
    taken_.push(partition);
    in_order = in_order && (taken.empty() || taken.back()->turn < partition.turn);
    taken.push_back(&partition);
  }
  if (!in_order) std::ranges::sort(taken, {}, &FetchPartitionState::turn);
  return taken;
}

void FetchSession::settle(FetchPartitionState& partition, bool quiet) {
  partition.slot.reset();
  if (partition.place == Place::due) return;
  SQUALL_ASSERT(partition.place == Place::taken, "only what was taken is settled");
  if (quiet) return leave_line(partition);
  make_due(partition);
}

// What a superseded fetch had taken, it will not answer.
void FetchSession::take_back() {
  while (taken_.first != nullptr) make_due(*taken_.first);
  for (FetchPartitionState* at = due_.first; at != nullptr; at = at->next) at->slot.reset();
}

void FetchSession::end() {
  gone_ = true;
  changes_.notify();
}

bool FetchSession::must_tell(FetchPartitionState& partition, const FetchPartitionAnswer& answer) {
  if (answer.has_error) {
    partition.told_high_watermark = no_offset;
    return true;
  }
  const bool news = answer.has_records || answer.high_watermark != partition.told_high_watermark ||
                    answer.log_start != partition.told_log_start || answer.last_stable != partition.told_last_stable;
  partition.told_high_watermark = answer.high_watermark;
  partition.told_log_start = answer.log_start;
  partition.told_last_stable = answer.last_stable;
  return news;
}

void FetchSession::serve_last(FetchPartitionState& partition) {
  partition.turn = ++turns_;
  if (&partition == &partitions_.back()) return;
  partitions_.splice(partitions_.end(), partitions_, *find(partition.request.key));
}

FetchSessionCache::SessionRef FetchSessionCache::find(std::int32_t id) const {
  const auto at = sessions_.find(id);
  return at == sessions_.end() ? nullptr : at->second;
}

std::vector<FollowerRound> FetchSessionCache::rounds_of(const FetchKey& partition) const {
  const FetchKey by_id{.topic_id = partition.topic_id, .topic = {}, .partition = partition.partition};
  const FetchKey by_name{.topic_id = {}, .topic = partition.topic, .partition = partition.partition};
  std::vector<FollowerRound> rounds;
  for (auto at = by_worth_.rbegin(); at != by_worth_.rend() && std::get<0>(*at); ++at) {
    const FetchSession& session = *sessions_.at(std::get<2>(*at));
    if (!session.reader_ || !session.find(session.by_topic_id_ ? by_id : by_name)) continue;
    rounds.push_back({session.reader_->replica, session.used_});
  }
  return rounds;
}

FetchSessionCache::Found FetchSessionCache::resume(std::int32_t id, std::int32_t epoch, bool by_topic_id,
                                                   std::span<const FetchPartition> changed, std::span<const FetchKey> forgotten,
                                                   Instant now) {
  SessionRef session = find(id);
  if (session == nullptr) {
    reached<"broker: a fetch goes on with a session that is gone">();
    return {nullptr, FetchSessionError::id_not_found};
  }
  if (session->next_epoch_ != epoch) {
    reached<"broker: a fetch is out of order in its session">();
    return {nullptr, FetchSessionError::invalid_epoch};
  }
  if (session->by_topic_id_ != by_topic_id) return {nullptr, FetchSessionError::topic_id};
  session->take_back();
  SQUALL_ASSERT(!session->gone_, "a closed session is not in the cache");
  for (const FetchPartition& partition : changed) session->put(partition);
  for (const FetchKey& key : forgotten) session->forget(key);
  if (session->partitions_.empty()) {
    close(id);
    return {};
  }
  session->next_epoch_ = epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
  session->changes_.notify();  // a fetch that still waits has been superseded
  relist(*session, now);
  return {std::move(session), FetchSessionError::none};
}

FetchSessionCache::SessionRef FetchSessionCache::open(bool by_topic_id, std::span<const FetchPartition> partitions, Instant now,
                                                      bool privileged) {
  if (partitions.empty() || !make_room(partitions.size(), privileged, now)) return nullptr;
  const std::int32_t id = draw_id();
  const SessionRef session = std::make_shared<FetchSession>(id, by_topic_id, privileged, now);
  for (const FetchPartition& partition : partitions) session->put(partition);
  session->used_ = now;
  sessions_.emplace(id, session);
  enlist(*session);
  SQUALL_ASSERT(sessions_.size() <= slots_, "the cache stays within its slots");
  SQUALL_ASSERT(by_use_.size() == sessions_.size() && by_worth_.size() == sessions_.size(),
                "both eviction orders list every session");
  return session;
}

void FetchSessionCache::close(std::int32_t id) {
  const SessionRef session = find(id);
  if (session == nullptr) return;
  delist(*session);
  sessions_.erase(id);
  SQUALL_ASSERT(!sessions_.empty() || partitions_ == 0, "an empty cache counts no partitions");
  session->end();
}

void FetchSessionCache::enlist(FetchSession& session) {
  session.cached_size_ = session.partitions_.size();
  partitions_ += session.cached_size_;
  session.use_ = by_use_.insert(by_use_.end(), &session);
  const bool fresh = by_worth_.insert(worth_of(session)).second;
  SQUALL_ASSERT(fresh, "a session is listed once");
}

void FetchSessionCache::delist(const FetchSession& session) {
  SQUALL_ASSERT(partitions_ >= session.cached_size_, "the cache counts the partitions of every session");
  partitions_ -= session.cached_size_;
  by_use_.erase(session.use_);
  const std::size_t gone = by_worth_.erase(worth_of(session));
  SQUALL_ASSERT(gone == 1, "a session is listed once");
}

// Moves the entries of a session that was used: they keep their memory.
void FetchSessionCache::relist(FetchSession& session, Instant now) {
  session.used_ = now;
  by_use_.splice(by_use_.end(), by_use_, session.use_);
  const std::size_t size = session.partitions_.size();
  if (size == session.cached_size_) return;
  auto worth = by_worth_.extract(worth_of(session));
  SQUALL_ASSERT(!worth.empty(), "a session is listed once");
  partitions_ += size - session.cached_size_;
  session.cached_size_ = size;
  worth.value() = worth_of(session);
  by_worth_.insert(std::move(worth));
}

bool FetchSessionCache::make_room(std::size_t size, bool privileged, Instant now) {
  if (sessions_.size() < slots_) return true;
  if (sessions_.empty()) return false;
  const FetchSession& idlest = *by_use_.front();
  const auto [least_privileged, least_size, least_id] = *by_worth_.begin();
  const bool is_old = now - find(least_id)->created_ > eviction_age;
  const bool outranked = privileged && !least_privileged;
  const bool outweighed = is_old && privileged == least_privileged && least_size < size;
  if (now - idlest.used_ > eviction_age) {
    reached<"broker: an idle fetch session is evicted">();
    close(idlest.id_);
  } else if (outranked || outweighed) {
    reached<"broker: a fetch session is evicted for one that is worth more">();
    close(least_id);
  } else {
    return false;
  }
  return true;
}

std::int32_t FetchSessionCache::draw_id() {
  while (true) {
    const auto id = static_cast<std::int32_t>(random_.between(1, std::numeric_limits<std::int32_t>::max()));
    if (!sessions_.contains(id)) return id;
  }
}

}  // namespace squall::broker
