#include "harness/impact/consumer_meter.h"

#include "client/consumer.h"

namespace squall::scenarios {
namespace {

// A healthy fetch may take its full wait, a round trip, and the time to the next sample.
constexpr Duration fetch_slack = std::chrono::milliseconds{250};

}  // namespace

void ConsumerMeter::subscribe(MeteredPartition& partition, const Subscription& subscription) {
  const client::TopicPartition name{partition.topic, PartitionIndex{partition.index}};
  Cursor& cursor = cursors_.try_emplace(name, Cursor{&partition}).first->second;
  cursor.subscriptions.push_back(subscription);
  cursor.fetch_wait = std::max(cursor.fetch_wait, subscription.fetch_wait);
  if (subscription.from_earliest) cursor.position = 0;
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
    expired_.push_back({name_, cursor.partition->name, cursor.received_end, deleted_end - 1, now});
  }
  cursor.received_end = std::max(cursor.received_end, offset);
}

void ConsumerMeter::seeked(const client::TopicPartition& partition, std::int64_t offset, Instant now) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  if (!is_group_ && offset < cursor->position) cursor->rewound = now;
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
  return {std::exchange(cursor->received_end, std::max(cursor->received_end, to)), cursor->reading_since};
}

void ConsumerMeter::processed(const client::TopicPartition& partition, std::int64_t from, std::int64_t to) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr) return;
  // A member that finishes late, or repeats records after a rebalance, does not undo the group's progress.
  to = std::clamp<std::int64_t>(to, 0, cursor->received_end);
  redelivered_ += std::max<std::int64_t>(0, std::min(to, cursor->position.value_or(0)) - std::max<std::int64_t>(0, from));
  cursor->position = is_group_ ? std::max(cursor->position.value_or(0), to) : to;
}

void ConsumerMeter::truncated(const client::TopicPartition& partition, std::int64_t end) {
  Cursor* const cursor = find(partition);
  if (cursor == nullptr || !cursor->position) return;
  cursor->position = std::min(*cursor->position, end);
  cursor->received_end = std::min(cursor->received_end, end);
}

void ConsumerMeter::serve(Cursor& cursor, Instant now) {
  if (cursor.active == nullptr) return;
  const Instant since = cursor.served.value_or(cursor.active->start);
  if (now - since > (cursor.served ? cursor.fetch_wait : cursor.active->startup) + fetch_slack)
    cursor.partition->read_outages.add(since, now);
  cursor.served = now;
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
  if (cursor.active == nullptr) cursor.reading_since = found->start + found->startup;
  cursor.active = &*found;
}

void ConsumerMeter::sample_lag(Instant now) {
  lag_ = {};
  std::int64_t highest = 0;
  std::map<NodeId, Lag> by_leader;
  for (auto& [name, cursor] : cursors_) {
    MeteredPartition& partition = *cursor.partition;
    update_subscription(cursor, now);
    // A consumer that has not begun will begin at the log start.
    const std::int64_t position = cursor.received_end == 0 ? partition.log_start : cursor.position.value_or(0);
    cursor.lag = cursor.active != nullptr && cursor.position
                     ? partition.commits.lag_of(std::max<std::int64_t>(0, position), now)
                     : Lag{};
    if (now < cursor.reading_since) cursor.lag = {};
    if (cursor.lag.records == 0) continue;
    cursor.lag.time = std::min(cursor.lag.time, now - std::max(cursor.reading_since, cursor.rewound));
    if (cursor.lag.records > std::exchange(highest, std::max(highest, cursor.lag.records))) most_lagging_ = &partition;
    lag_.add(cursor.lag);
    partition.lag.keep_max(cursor.lag);
    by_leader[partition.leader()].add(cursor.lag);
  }
  max_lag_.keep_max(lag_);
  for (const auto& [leader, lag] : by_leader) max_lag_by_leader_[leader].keep_max(lag);
}

void ConsumerMeter::sample(Instant now) {
  sampled_ = now;
  sample_lag(now);
  for (auto& entry : members_) {
    Member& member = entry.second;
    if (member.client == nullptr) continue;
    Lag lag;
    member.client->visit_fetch_states([&](const client::TopicPartition& partition, const client::FetchState& state) {
      Cursor* const cursor = find(partition);
      if (cursor == nullptr) return;
      lag.add(cursor->lag);
      cursor->responses_now += state.responses;
      // A slow application causes lag, not an outage.
      if (state.awaits_poll && member.busy && !member.paused) serve(*cursor, now);
    });
    member.lag.keep_max(lag);
  }
  for (auto& [name, cursor] : cursors_) {
    // A deposed leader, or one whose high watermark is stuck, responds without the records that wait.
    const bool was_starved = std::exchange(cursor.starved, cursor.partition->acked_end > cursor.received_end);
    const bool responded = cursor.responses_now > cursor.responses && !(was_starved && cursor.starved);
    cursor.responses = std::exchange(cursor.responses_now, 0);
    if (responded) serve(cursor, now);
  }
}

void ConsumerMeter::finish(Impact& impact) {
  for (auto& [name, cursor] : cursors_) stop_reading(cursor, sampled_);
  ConsumerImpact total{.consumer = name_, .redelivered = redelivered_, .lag = max_lag_};
  for (const auto& [node, member] : members_) {
    total.records += member.records;
    impact.members.push_back({name_, node, member.records, member.lag});
  }
  for (const Expiry& one : expired_) total.expired += one.records();
  impact.expired.insert(impact.expired.end(), expired_.begin(), expired_.end());
  impact.records_expired += total.expired;
  impact.records_redelivered += redelivered_;
  impact.lag.keep_max(max_lag_);
  impact.consumers.push_back(std::move(total));
}

}  // namespace squall::scenarios
