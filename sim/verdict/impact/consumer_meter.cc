#include "sim/verdict/impact/consumer_meter.h"

#include "core/client/consumer.h"

namespace squall::scenarios {
namespace {

// A healthy fetch may take its full wait, a round trip, and the time to the next sample.
constexpr Duration fetch_slack = std::chrono::milliseconds{250};
constexpr Duration full_rate_interval = std::chrono::milliseconds{100};
constexpr std::size_t listed_ranges_max = 10'000;

Duration consumer_sample_interval(std::int64_t partitions, Duration undisturbed) {
  const Duration interval =
      std::min<Duration>({undisturbed / 300, partitions * std::chrono::milliseconds{10}, std::chrono::seconds{10}});
  return interval < 2 * full_rate_interval ? Duration{} : interval;
}

}  // namespace

void ConsumerMeter::subscribe(MeteredPartition& partition, const Subscription& subscription) {
  const client::TopicPartition name{partition.topic, PartitionIndex{partition.index}};
  Cursor& cursor = cursors_.try_emplace(name, Cursor{&partition}).first->second;
  cursor.subscriptions.push_back(subscription);
  cursor.fetch_wait = std::max(cursor.fetch_wait, subscription.fetch_wait);
  cursor.resets_to_latest = cursor.resets_to_latest || !subscription.from_earliest;
  if (partition.added_at > subscription.start) {
    cursor.is_undiscovered = true;
    cursor.position = 0;
  }
  if (!subscription.from_earliest) return;
  const std::int64_t first = subscription.reads_existing ? partition.log_start : partition.existing_end;
  cursor.received_end = std::min(first, cursor.position.value_or(first));
  cursor.position = cursor.received_end;
}

void ConsumerMeter::unsubscribe(std::string_view topic, Instant now) {
  for (auto& [name, cursor] : cursors_) {
    if (name.topic != topic) continue;
    for (Subscription& subscription : cursor.subscriptions) subscription.stop = std::min(subscription.stop, now);
  }
}

ConsumerMeter::Cursor* ConsumerMeter::find(const client::TopicPartition& partition) {
  const auto found = cursors_.find(partition);
  return found == cursors_.end() ? nullptr : &found->second;
}

void ConsumerMeter::skip_to(Cursor& cursor, std::int64_t offset, Instant now) {
  const std::int64_t deleted_end = std::min(offset, cursor.partition->log_start);
  if (cursor.position && deleted_end > cursor.received_end) {
    records_expired_ += deleted_end - cursor.received_end;
    if (expired_.size() < listed_ranges_max)
      expired_.push_back({name_, cursor.partition->name, cursor.received_end, deleted_end - 1, now});
  }
  cursor.received_end = std::max(cursor.received_end, offset);
  cursor.has_begun = true;
}

// The first seek to the log end skips nothing. Records below the log start have expired instead.
void ConsumerMeter::count_skip(const Cursor& cursor, std::int64_t offset, Instant now) {
  if (!cursor.position || (!cursor.resets_to_latest && cursor.reset_cause != SkipCause::corrupt_batch)) return;
  // A consumer that has rewound has read or skipped these records before.
  const std::int64_t first = std::max(is_group_ ? *cursor.position : cursor.received_end, cursor.partition->log_start);
  if (offset <= first) return;
  const SkipCause cause = cursor.partition->added_at && !cursor.has_begun ? SkipCause::new_partition : cursor.reset_cause;
  const Skip skip{name_, cursor.partition->name, first * scale_, offset * scale_ - 1, cause, now};
  records_skipped_[skip.cause] += skip.records();
  if (skips_.size() < listed_ranges_max) skips_.push_back(skip);
}

void ConsumerMeter::gave_up(const client::TopicPartition& partition, std::int64_t offset, Instant at) {
  const Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  const Skip skip{name_, cursor->partition->name, offset * scale_, ((offset + 1) * scale_) - 1, SkipCause::delivery_limit, at};
  records_skipped_[skip.cause] += skip.records();
  if (skips_.size() < listed_ranges_max) skips_.push_back(skip);
}

std::int64_t ConsumerMeter::records_skipped() const {
  std::int64_t sum = 0;
  for (const auto& [cause, records] : records_skipped_) sum += records;
  return sum;
}

void ConsumerMeter::committed(const client::TopicPartition& partition, Instant now) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  cursor->committed = now;
  cursor->awaits_commit = false;
  if (commit_gap_ != nullptr) commit_gap_->committed(now);
}

void ConsumerMeter::looked_up_commit(const client::TopicPartition& partition, bool found, Instant now) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  cursor->reset_cause = found ? SkipCause::out_of_range : SkipCause::no_committed_offset;
  if (found || !cursor->committed) return;
  cursor->reset_cause = now - *cursor->committed >= offsets_retention_ ? SkipCause::offsets_expired : SkipCause::offsets_lost;
}

void ConsumerMeter::will_reset(const client::TopicPartition& partition, SkipCause cause) {
  if (Cursor* const cursor = find(partition)) cursor->reset_cause = cause;
}

void ConsumerMeter::will_rewind(const client::TopicPartition& partition) {
  if (Cursor* const cursor = find(partition)) cursor->will_rewind = true;
}

// A consumer that has not begun will not begin below the log start.
std::int64_t ConsumerMeter::Cursor::next_offset() const {
  return std::max<std::int64_t>(reread_position.value_or(position.value_or(0)), has_begun ? 0 : partition->log_start);
}

void ConsumerMeter::move_back(Cursor& cursor, std::int64_t offset, Instant now) {
  const bool is_reset =
      is_group_ ? !cursor.will_rewind : cursor.reset_cause == SkipCause::out_of_range && !cursor.resets_to_latest;
  if (is_reset) {
    Reread& reread = rereads_.try_emplace(cursor.reset_cause, Reread{name_, cursor.reset_cause, now}).first->second;
    reread.records += (cursor.next_offset() - offset) * scale_;
  }
  if (is_group_) cursor.reread_position = offset;
  cursor.rewound = now;
  recent_lags_.clear();
}

UnreadOffsets ConsumerMeter::unread() const {
  UnreadOffsets unread;
  for (const auto& [name, cursor] : cursors_) {
    const SubjectRange offsets{cursor.next_offset(), cursor.partition->commits.end()};
    if (cursor.active != nullptr && offsets.from < offsets.to) unread[name] = offsets;
  }
  return unread;
}

void ConsumerMeter::seeked(const client::TopicPartition& partition, std::int64_t offset, Instant now) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  if (cursor->position && offset < cursor->next_offset()) move_back(*cursor, offset, now);
  cursor->will_rewind = false;
  count_skip(*cursor, offset, now);
  if (cursor->reset_cause != SkipCause::out_of_range) cursor->committed.reset();
  cursor->reset_cause = is_group_ ? SkipCause::out_of_range : SkipCause::no_committed_offset;
  skip_to(*cursor, offset, now);
  processed(partition, offset, offset);
}

ConsumerMeter::Receipt ConsumerMeter::received(const client::TopicPartition& partition, std::int64_t from, std::int64_t to,
                                               Instant now) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return {};
  update_subscription(*cursor, now);
  serve(*cursor, now);
  skip_to(*cursor, from, now);
  if (!is_group_) cursor->position = to;
  if (commit_gap_ != nullptr && to > cursor->received_end) {
    cursor->awaits_commit = true;
    commit_gap_->waiting(now, now);
  }
  return {std::exchange(cursor->received_end, std::max(cursor->received_end, to)), cursor->reading_since};
}

void ConsumerMeter::processed(const client::TopicPartition& partition, std::int64_t from, std::int64_t to) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  // A member that finishes late, or repeats records after a rebalance, does not undo the group's progress.
  to = std::clamp<std::int64_t>(to, 0, cursor->received_end);
  redelivered_ += std::max<std::int64_t>(0, std::min(to, cursor->position.value_or(0)) - std::max<std::int64_t>(0, from));
  cursor->position = is_group_ ? std::max(cursor->position.value_or(0), to) : to;
  if (cursor->reread_position) cursor->reread_position = to < cursor->position ? std::optional{to} : std::nullopt;
}

void ConsumerMeter::progressed(const client::TopicPartition& partition, std::int64_t position, std::int64_t ahead) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  cursor->position = position;
  cursor->finished_ahead = ahead;
}

void ConsumerMeter::truncated(const client::TopicPartition& partition, std::int64_t end) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr || !cursor->position) return;
  cursor->position = std::min(*cursor->position, end);
  if (cursor->reread_position >= end) cursor->reread_position.reset();
  cursor->received_end = std::min(cursor->received_end, end);
}

Duration ConsumerMeter::watch_time(Instant now) const { return watched_ + std::min(now - sampled_, full_rate_interval); }

ConsumerMeter::Silence ConsumerMeter::measure_silence(const Cursor& cursor, Instant now) {
  if (cursor.active == nullptr || cursor.is_undiscovered) return Silence::normal;
  const Duration length = now - cursor.served.value_or(cursor.active->start);
  const Duration allowed = (cursor.served ? cursor.fetch_wait : cursor.active->startup) + fetch_slack;
  if (length <= allowed) return Silence::normal;
  if (watch_time(now) - cursor.served_watch <= allowed) return Silence::suspicious;
  if (length > longest_outage_.length) longest_outage_ = {length, cursor.partition};
  return Silence::outage;
}

void ConsumerMeter::serve(Cursor& cursor, Instant now) {
  if (cursor.active == nullptr) return;
  if (measure_silence(cursor, now) == Silence::outage) {
    const Instant since = cursor.served.value_or(cursor.active->start);
    cursor.partition->read_outages.add(since, now);
    if (!cursor.stranded) cursor.stranded = Stranded{since, now, cursor.received_end};
  }
  cursor.served_watch = watch_time(now);
  cursor.served = now;
  cursor.is_undiscovered = false;
  cursor.reading_since = std::min(cursor.reading_since, now);
}

void ConsumerMeter::stop_reading(Cursor& cursor, Instant now) {
  if (cursor.active == nullptr) return;
  serve(cursor, now);
  skip_to(cursor, cursor.partition->log_start, now);
  cursor.served.reset();
  cursor.active = nullptr;
}

void ConsumerMeter::update_subscription(Cursor& cursor, Instant now) {
  const auto found =
      std::ranges::find_if(cursor.subscriptions, [&](const Subscription& one) { return one.start <= now && now < one.stop; });
  if (found == cursor.subscriptions.end()) return stop_reading(cursor, now);
  if (cursor.active == nullptr) {
    cursor.reading_since = found->start + found->startup;
    cursor.served_watch = watch_time(now) - std::min(now - found->start, full_rate_interval);
  }
  cursor.active = &*found;
}

void ConsumerMeter::sample_lag(Instant now) {
  lag_ = {};
  std::int64_t highest = 0;
  std::map<NodeId, Lag> by_leader;
  for (auto& [name, cursor] : cursors_) {
    MeteredPartition& partition = *cursor.partition;
    update_subscription(cursor, now);
    const std::int64_t position = cursor.next_offset();
    cursor.lag = cursor.active != nullptr && cursor.position
                     ? partition.commits.lag_of(std::max<std::int64_t>(0, position), now)
                     : Lag{};
    if (now < cursor.reading_since) cursor.lag = {};
    cursor.lag.records -= std::min(cursor.finished_ahead, cursor.lag.records);
    if (scale_ > 1 && cursor.lag.records > 0) {  // a probe stands for no real records
      cursor.lag.records -= std::ranges::count_if(partition.records->probes(), [&](std::int64_t offset) {
        return offset >= position && offset < partition.commits.end();
      });
    }
    if (cursor.lag.records <= 0) continue;
    cursor.lag.time = std::min(cursor.lag.time, now - std::max(cursor.reading_since, cursor.rewound));
    if (const std::int64_t unread = partition.existing_end - position; unread > 0 && partition.preload_span > Duration{}) {
      cursor.lag.time =
          now - partition.existing_at + Duration{in_proportion(partition.preload_span.count(), unread, partition.existing_end)};
    }
    if (cursor.lag.records > std::exchange(highest, std::max(highest, cursor.lag.records))) most_lagging_ = &partition;
    lag_.add(cursor.lag);
    partition.lag.keep_max(cursor.lag);
    by_leader[partition.leader()].add(cursor.lag);
  }
  max_lag_.keep_max(lag_);
  if (recent_lags_.empty() || now - recent_lags_.back().first >= long_lag_min / 6) recent_lags_.emplace_back(now, lag_.records);
  if (now - recent_lags_.front().first > long_lag_min) recent_lags_.pop_front();
  for (const auto& [leader, lag] : by_leader) max_lag_by_leader_[leader].keep_max(lag);
}

void ConsumerMeter::sample_stranded(Cursor& cursor, Instant now) {
  if (!cursor.stranded) return;
  stranded_wait_ = std::max(stranded_wait_, now - cursor.stranded->since);
  const bool has_caught_up = cursor.lag.records == 0 && now - lag_.time >= cursor.stranded->outage_end;
  if (has_caught_up || cursor.next_offset() > cursor.stranded->offset) cursor.stranded.reset();
}

void ConsumerMeter::sample_commit_gap(Instant now) {
  const auto awaits_commit = [](const auto& entry) { return entry.second.active != nullptr && entry.second.awaits_commit; };
  if (lag_.records > 0 || std::ranges::any_of(cursors_, awaits_commit)) {
    commit_gap_->waiting(now - lag_.time, now);
  } else {
    commit_gap_->nothing_waits(now);
  }
}

void ConsumerMeter::sample(Instant now, Instant disturbed) {
  measured_until_ = now;
  if (!has_suspicious_silence_ && now - sampled_ < consumer_sample_interval(std::ssize(cursors_), now - disturbed)) return;
  watched_ = watch_time(now);
  sampled_ = now;
  sample_lag(now);
  if (commit_gap_ != nullptr) sample_commit_gap(now);
  sample_responses(now);
}

void ConsumerMeter::visit_silences(Instant now, const std::function<void(const MeteredPartition&, bool)>& visit) const {
  for (const auto& [name, cursor] : cursors_) {
    if (cursor.active == nullptr || cursor.is_undiscovered) continue;
    if (!cursor.served || watch_time(now) - cursor.served_watch > cursor.fetch_wait + full_rate_interval)
      visit(*cursor.partition, cursor.partition->acked_end > cursor.received_end);
  }
}

void ConsumerMeter::report_positions() const {
  for (const auto& [name, cursor] : cursors_) {
    if (cursor.position) cursor.partition->lowest_position = std::min(cursor.partition->lowest_position, *cursor.position);
  }
}

void ConsumerMeter::sample_responses(Instant now) {
  has_suspicious_silence_ = false;
  for (auto& entry : members_) {
    Member& member = entry.second;
    if (member.client == nullptr) continue;
    Lag lag;
    member.client->visit_fetch_states([&](const client::TopicPartition& partition, const client::FetchState& state) {
      Cursor* const cursor = find(partition);
      if (cursor == nullptr) return;
      if (cursor->is_undiscovered) serve(*cursor, now);
      lag.add(cursor->lag);
      cursor->responses_now += state.responses;
      // A slow application causes lag, not an outage.
      if (state.awaits_poll && member.busy && !member.paused) serve(*cursor, now);
    });
    member.lag.keep_max(lag);
  }
  for (auto& [name, cursor] : cursors_) {
    // A deposed leader, or one whose high watermark is stuck, responds without the records that wait.
    const std::int64_t acked_before = std::exchange(cursor.acked_end, cursor.partition->acked_end);
    const bool is_starved = std::min(acked_before, cursor.acked_end) > cursor.received_end;
    const bool responded = cursor.responses_now > cursor.responses && !is_starved;
    cursor.responses = std::exchange(cursor.responses_now, 0);
    if (responded) serve(cursor, now);
    sample_stranded(cursor, now);
    if (measure_silence(cursor, now) == Silence::suspicious) has_suspicious_silence_ = true;
  }
}

void ConsumerMeter::add_backlog(Impact& impact) const {
  std::int64_t records = 0;
  for (const auto& [name, offsets] : unread()) records += offsets.to - offsets.from;
  if (records == 0 || lag_.time < long_lag_min) return;
  Backlog& backlog = impact.backlogs.emplace_back(name_, records * scale_);
  if (recent_lags_.empty() || recent_lags_.front().second <= lag_.records) return;
  const Duration time = sampled_ - recent_lags_.front().first;
  const std::int64_t read = recent_lags_.front().second - lag_.records;
  backlog.records_per_second = rate_per_second(read * scale_, time);
  backlog.expected_end = sampled_ + Duration{in_proportion(time.count(), lag_.records, read)};
}

void ConsumerMeter::finish(Impact& impact) {
  add_backlog(impact);
  for (const auto& [cause, reread] : rereads_) impact.rereads.push_back(reread);
  for (auto& [name, cursor] : cursors_) stop_reading(cursor, measured_until_);
  ConsumerImpact total{.consumer = name_,
                       .redelivered = redelivered_,
                       .expired = records_expired_,
                       .lag = max_lag_,
                       .skipped = records_skipped_};
  for (const auto& [node, member] : members_) {
    total.records += member.records;
    impact.members.push_back({name_, node, member.records, member.lag});
  }
  impact.skipped.insert(impact.skipped.end(), skips_.begin(), skips_.end());
  impact.records_skipped = impact.records_skipped.value_or(0) + records_skipped();
  impact.expired.insert(impact.expired.end(), expired_.begin(), expired_.end());
  impact.records_expired += total.expired;
  impact.records_redelivered += redelivered_;
  impact.lag.keep_max(max_lag_);
  impact.stranded_record_wait = std::max(impact.stranded_record_wait, stranded_wait_);
  impact.consumers.push_back(std::move(total));
}

}  // namespace squall::scenarios
