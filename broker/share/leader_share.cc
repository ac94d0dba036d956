#include "broker/share/leader_share.h"

#include "broker/share/log_reader.h"
#include "core/base/reached.h"
#include "core/runtime/events.h"

namespace squall::broker::share {

using protocol::ErrorCode;
using runtime::EventName;

ShareCounters::ShareCounters(runtime::Metrics& metrics)
    : delivered{metrics.counter("squall_share_delivered_records_total")},
      redelivered{metrics.counter("squall_share_redelivered_records_total")},
      accepted{metrics.counter("squall_share_accepted_records_total")},
      released{metrics.counter("squall_share_released_records_total")},
      rejected{metrics.counter("squall_share_rejected_records_total")},
      expired{metrics.counter("squall_share_expired_locks_total")},
      dropped{metrics.counter("squall_share_dropped_records_total")},
      dead_letters{metrics.counter("squall_share_dead_letters_total")},
      state_failures{metrics.counter("squall_share_state_failures_total")} {}

LeaderShare::LeaderShare(ShareBackends& backends, ShareKey key, PartitionRef partition)
    : backends_{backends},
      node_{backends.node},
      key_{std::move(key)},
      partition_{std::move(partition)},
      leadership_{partition_->leaderships_ended()},
      leader_epoch_{partition_->leader_epoch().value()} {
  SQUALL_ASSERT(partition_->leads(), "only a leader loads a share partition");
}

bool LeaderShare::is_current() const {
  return !is_retired_ && !node_.is_stopping() && partition_->online() && partition_->leaderships_ended() == leadership_;
}

void LeaderShare::retire() {
  is_retired_ = true;
  work_.notify();
  changes_.notify();
}

// ---- for requests ----

SharePartition* LeaderShare::state() {
  if (state_ == nullptr || !is_current()) return nullptr;
  if (const Instant now = node_.world.now(); now >= state_->next_expiry()) {
    state_->expire_locks(settings(), now);
    changed();
  }
  return state_.get();
}

void LeaderShare::report_dropped(std::int64_t first, std::int64_t last, std::string_view reason) {
  backends_.counters.dropped.add(static_cast<std::uint64_t>(last + 1 - first));
  node_.world.emit(EventName::share_records_dropped, {{"group", key_.group},
                                                      {"partition", log::directory_name(partition_->name())},
                                                      {"first", first},
                                                      {"last", last},
                                                      {"reason", reason}});
}

void LeaderShare::changed() {
  const Activity activity = state_->take_activity();
  ShareCounters& counters = backends_.counters;
  for (const auto& [counter, records] :
       {std::pair{&counters.delivered, activity.delivered}, std::pair{&counters.redelivered, activity.redelivered},
        std::pair{&counters.accepted, activity.accepted}, std::pair{&counters.released, activity.released},
        std::pair{&counters.rejected, activity.rejected}, std::pair{&counters.expired, activity.expired}}) {
    counter->add(static_cast<std::uint64_t>(records));
  }
  if (activity.expired > 0) {
    node_.world.emit(
        EventName::share_locks_expired,
        {{"group", key_.group}, {"partition", log::directory_name(partition_->name())}, {"records", activity.expired}});
  }
  for (const StateBatch& one : activity.dropped) report_dropped(one.first, one.last, "they reached share.delivery.count.limit");
  if (state_->version() > state_->stored_version() || state_->next_expiry() < sleeps_until_) wake();
}

std::uint64_t LeaderShare::revalidate() {
  needs_read_ = true;
  return reads_ + 1;
}

// A member may keep its session while the group is reset, and an idle partition has no write that could be fenced.
bool LeaderShare::may_deliver(std::uint64_t awaited_read) {
  needs_read_ = needs_read_ || node_.world.now() >= next_revalidation_;
  if (needs_read_) wake();
  return last_read_ >= awaited_read && state() != nullptr && partition_->leads();
}

ErrorCode LeaderShare::wait_until_stored(std::uint64_t version, Instant deadline) {
  Watch watch{node_.world, 1};
  watch.add(changes_);
  while (state_->stored_version() < version) {
    if (!is_current()) return ErrorCode::not_leader_or_follower;
    if (!watch.wait_until(deadline) && state_->stored_version() < version) return ErrorCode::coordinator_not_available;
  }
  return ErrorCode::none;
}

// ---- the worker ----

void LeaderShare::wake() {
  if (std::exchange(has_worker_, true)) return work_.notify();
  node_.spawn("share-partition", [self = shared_from_this()] { self->work(); });
}

void LeaderShare::work() {
  Watch watch{node_.world, 1};
  watch.add(work_);
  while (is_current()) {
    const SharePartition* const loaded = state();
    const bool must_store = loaded != nullptr && loaded->version() > loaded->stored_version();
    const bool must_call =
        must_store || (needs_read_ && (failures_ == 0 || !changes_.empty() || node_.world.now() >= next_attempt_));
    if (must_call && node_.world.now() >= next_attempt_) {
      has_just_read_ = needs_read_ && !(must_store && has_just_read_);  // neither may starve the other
      failures_ = (has_just_read_ ? read() : store()) ? 0 : failures_ + 1;
      if (failures_ > 0) next_attempt_ = node_.world.now() + backoff_after(failures_);
      continue;
    }
    sleeps_until_ = std::min(must_call ? next_attempt_ : end_of_time, loaded == nullptr ? end_of_time : loaded->next_expiry());
    if (sleeps_until_ == end_of_time) break;
    (void)watch.wait_until(sleeps_until_);
  }
  has_worker_ = false;
  sleeps_until_ = end_of_time;
  if (!is_current()) retire();
}

bool LeaderShare::settle_failure(ErrorCode error) {
  backends_.counters.state_failures.add();
  const bool is_gone = error == ErrorCode::invalid_request && state_ != nullptr;
  if (error == ErrorCode::fenced_leader_epoch || error == ErrorCode::fenced_state_epoch || is_gone) retire();
  return false;
}

bool LeaderShare::read() {
  needs_read_ = false;
  ++reads_;
  next_revalidation_ = node_.world.now() + node_.config.milliseconds("group.share.initialize.retry.interval.ms");
  const auto stored =
      backends_.states
          .call<protocol::ReadShareGroupStateRequest>(key_.group, {{key_.topic_id, {key_.partition, leader_epoch_}}})
          .front();
  std::expected<std::int64_t, ErrorCode> start = stored.start_offset;
  if (stored.error_code != 0) start = std::unexpected(protocol::error_from_wire(stored.error_code));
  if (start && *start < 0 && state_ == nullptr && is_current())
    start = first_offset_for(node_.fetch, partition_, std::string{settings().offset_reset});
  if (!is_current()) return true;
  if (!start) {
    needs_read_ = true;
    return settle_failure(start.error());
  }
  if (state_ == nullptr) {
    state_epoch_ = stored.state_epoch;
    state_ = std::make_unique<SharePartition>(Progress{stored.start_offset, -1, batches_from(stored.state_batches)}, *start,
                                              settings().delivery_limit);
    node_.world.emit(
        EventName::share_partition_loaded,
        {{"group", key_.group}, {"partition", log::directory_name(partition_->name())}, {"start", state_->start()}});
    write_dead_letters();
  } else if (stored.state_epoch != state_epoch_ || stored.start_offset > state_->start() ||
             (state_->has_stored_start() && stored.start_offset < state_->stored_start())) {
    // A group that was deleted and created again may have the same epoch.
    reached<"share: a leader finds that its state was reset">();
    retire();
  }
  last_read_ = reads_;
  changes_.notify();
  return true;
}

bool LeaderShare::store() {
  const std::uint64_t version = state_->version();
  const Progress change = state_->unstored();
  StateData<StateClient::Write> data{key_.partition, state_epoch_, leader_epoch_, change.start, change.finished, {}};
  list_batches(change.batches, data.state_batches);
  if (const ErrorCode error = backends_.states.write(key_, std::move(data)); error != ErrorCode::none)
    return settle_failure(error);
  state_->stored(version, change.start);
  changes_.notify();
  write_dead_letters();
  return true;
}

// The state `archiving` is stored first, so the next leader continues if this one fails.
void LeaderShare::write_dead_letters() {
  if (!state_->next_dead_letters() || std::exchange(has_letter_writer_, true)) return;
  node_.spawn("share-dead-letters", [this, self = shared_from_this()] {
    for (int failures = 0; is_current();) {
      const std::optional<DeadLetters> letters = state_->next_dead_letters();
      if (!letters) break;
      const DeadLetterWriter::Outcome outcome = backends_.dead_letters.write(key_.group, *partition_, *letters, settings());
      failures = outcome.records == 0 ? failures + 1 : 0;
      if (failures > 0 && node_.sleep(backoff_after(failures))) continue;
      if (!is_current()) break;
      const std::int64_t last = letters->batch.first + outcome.records - 1;
      if (outcome.problem.empty()) {
        reached<"share: records go to the dead-letter topic">();
        backends_.counters.dead_letters.add(static_cast<std::uint64_t>(outcome.records));
      } else {
        report_dropped(letters->batch.first, last, outcome.problem);
      }
      state_->finish_dead_letters(letters->batch.first, last);
      changed();
    }
    has_letter_writer_ = false;
  });
}

// ---- all share partitions ----

std::shared_ptr<LeaderShare> LeaderShares::find(const ShareKey& key) const {
  const auto found = shares_.find(key);
  std::shared_ptr<LeaderShare> share = found == shares_.end() ? nullptr : found->second.lock();
  return share != nullptr && share->is_current() ? share : nullptr;
}

std::shared_ptr<LeaderShare> LeaderShares::open(const ShareKey& key, const PartitionRef& partition) {
  if (auto known = find(key)) return known;
  if (shares_.size() >= next_sweep_size_) sweep();
  auto share = std::make_shared<LeaderShare>(backends_, key, partition);
  if (const auto replaced = std::exchange(shares_[key], share).lock()) replaced->retire();
  return share;
}

void LeaderShares::sweep() {
  std::erase_if(shares_, [](const auto& entry) {
    const std::shared_ptr<LeaderShare> share = entry.second.lock();
    if (share != nullptr && !share->is_current()) share->retire();
    return share == nullptr || !share->is_current();
  });
  next_sweep_size_ = (2 * shares_.size()) + 16;
}

void LeaderShares::for_each(const std::function<void(LeaderShare&)>& visit) const {
  for (const auto& [key, weak] : shares_) {
    if (const std::shared_ptr<LeaderShare> share = weak.lock(); share != nullptr && share->is_current()) visit(*share);
  }
}

}  // namespace squall::broker::share
