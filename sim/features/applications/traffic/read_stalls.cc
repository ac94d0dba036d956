// Decides whether a consumer is done, still working, or stuck.
#include <algorithm>

#include "core/base/plural.h"
#include "sim/features/applications/traffic/read_progress.h"

namespace squall::scenarios {
namespace {

// Clients find new partitions when they refresh their metadata, by default every 5 minutes.
constexpr Duration partition_discovery_max = std::chrono::minutes{5};
// The default `scheduled.rebalance.max.delay.ms`, for which Kafka Connect leaves the tasks of a lost worker unassigned.
constexpr Duration connect_reassignment_delay = std::chrono::minutes{5};
// A consumer need not commit its last records. It counts as done after this long without a sign of work.
constexpr Duration uncommitted_idle_max = std::chrono::seconds{30};
constexpr Duration groupless_idle_max = std::chrono::seconds{10};
// A member that hangs leaves its group after its poll interval, which is this long by default.
constexpr Duration overdue_commit_wait_max = std::chrono::minutes{5};
// Writes are a sign of work, but only for this long, because an application may also write on a timer.
constexpr Duration uncommitted_work_max = std::chrono::minutes{2};

}  // namespace

const ReadProgress::Member* ReadProgress::Consumer::subscriber_of(const std::string& topic) const {
  if (state_topics.contains(topic)) return nullptr;
  const Member* found = nullptr;
  for (const auto& [number, member] : members) {
    if (!member.client->is_running() || !member.topics.contains(topic)) continue;
    if (!member.has_left) return &member;
    if (member.was_forced_out) found = &member;
  }
  return found;
}

bool ReadProgress::Consumer::is_rebalancing() const {
  return std::ranges::any_of(members, [](const auto& one) { return one.second.is_joining && one.second.client->is_running(); });
}

std::string ReadProgress::Consumer::title() const { return fmt::format("{} \"{}\"", is_group ? "group" : "consumer", name); }

// A dead member keeps its partitions for a session. A rebalance, or the work on one batch, may take a poll interval.
Duration ReadProgress::silence_limit(const Consumer& consumer) {
  const bool may_work = std::ranges::any_of(consumer.cursors, [](const auto& one) { return one.second.has_uncommitted(); }) &&
                        !std::ranges::all_of(consumer.members, [](const auto& one) { return one.second.has_left; });
  const Duration wait = may_work || consumer.is_rebalancing() ? consumer.poll_interval : Duration{};
  return HealthyPeriod::aftermath + std::max(consumer.session_timeout, wait);
}

// Without a declaration, it is a topic that only the application writes, and that its group leaves unread while it reads
// others.
void ReadProgress::find_state_topics(Consumer& consumer) const {
  if (!consumer.members.empty()) consumer.state_topics.clear();
  for (const auto& [partition, cursor] : consumer.cursors) {
    if (consumer.is_group || cursor.client == nullptr) continue;
    const auto declared = state_topics_.find(cursor.client->source.application);
    if (declared != state_topics_.end()) consumer.state_topics.insert(declared->second.begin(), declared->second.end());
  }
  for (const auto& [number, member] : consumer.members) {
    const auto declared = state_topics_.find(member.client->source.application);
    if (declared == state_topics_.end()) continue;
    consumer.state_topics.insert(declared->second.begin(), declared->second.end());
    for (const std::string& topic : member.topics) {
      const auto writers = writers_.find(topic);
      if (writers == writers_.end() || writers->second.size() > 1 || !writers->second.contains(declared->first)) continue;
      const auto was_read = [&](const auto& one) { return one.first.topic == topic && one.second.data_end >= 0; };
      if (consumer.records > 0 && std::ranges::none_of(consumer.cursors, was_read)) consumer.state_topics.insert(topic);
    }
  }
}

// Progress on any partition counts for all, because a client may work through them one by one.
void ReadProgress::find_stalls(Consumer& consumer, Instant now) const {
  const Duration limit = silence_limit(consumer);
  for (auto& [partition, cursor] : consumer.cursors) {
    const bool repeats = cursor.is_repeating(now);
    const Lag lag = lag_of(partition, repeats ? std::max<std::int64_t>(cursor.committed, 0) : cursor.unread(), now);
    if (lag.records == 0) continue;
    if (const FailureStreak& failures = cursor.failures; failures.is_stuck()) {
      cursor.stall = {failures.client, failures.first_at,
                      fmt::format("{}, {}: {} waited; {}", consumer.title(), partition.to_string(),
                                  counted(lag.records, "record"), failures.to_string()),
                      failures.is_client_at_fault() && !failures.client->has_crashed()};
      continue;
    }
    const Member* const member = consumer.subscriber_of(partition.topic);
    if (member == nullptr) cursor.idle_at = now;  // a member that subscribes again gets the full time
    if (member == nullptr || cursor.stall) continue;
    const Instant since =
        std::max({consumer.progressed_at, consumer.changed_at, now - lag.time, repeats ? Instant{} : cursor.idle_at});
    const Duration silence = health_.length(since, now);
    // A group leader with incomplete metadata leaves partitions out until its next refresh.
    if (cursor.owner == nullptr && !consumer.is_rebalancing() && !member->has_left) cursor.was_left_out = true;
    const bool is_assigned = cursor.client != nullptr && !cursor.was_left_out;
    if (silence < (is_assigned ? limit : std::max(limit, partition_discovery_max + HealthyPeriod::aftermath))) continue;
    const bool is_stopped_task = member->has_left && member->client->id().starts_with("connector-consumer-");
    if (is_stopped_task && silence < limit + connect_reassignment_delay) continue;
    std::string_view symptom = is_assigned ? "no member fetched the partition" : "no member was assigned the partition";
    if (consumer.is_rebalancing()) symptom = "the rebalance did not end";
    if (member->has_left) symptom = "the member had left after an error or a poll timeout, while its process kept running";
    if (repeats) symptom = "it kept fetching the same records without a commit";
    const ClientActivity* const client = is_assigned && cursor.client->is_running() ? cursor.client : member->client;
    // Under `squall serve`, a test or a debugger may hold the consumer. Some clients look for new partitions rarely or never.
    const bool is_proven = client->source.is_known() && (is_assigned || member->has_left);
    cursor.stall = {client, now - silence,
                    fmt::format("{}, {}: {} waited for {}, and {}", consumer.title(), partition.to_string(),
                                counted(lag.records, "record"), show_rounded(silence), symptom),
                    is_proven};
  }
}

std::optional<PendingWork> ReadProgress::pending_of(const Consumer& consumer, const NamedPartition& partition,
                                                    const Cursor& cursor, Duration tolerance, Instant now) const {
  if (cursor.stall) {
    const bool is_final = !cursor.failures.is_stuck() || cursor.failures.is_hopeless(now);
    if (is_final && !cursor.stall->is_proven) return std::nullopt;
    return PendingWork{cursor.stall->evidence, is_final};
  }
  const auto pending = [&](std::string_view verb, std::int64_t from) -> std::optional<PendingWork> {
    const Lag lag = lag_of(partition, from, now);
    if (lag.records == 0 || lag.time < tolerance) return std::nullopt;
    return PendingWork{
        fmt::format("{} has not {} {} of {}", consumer.title(), verb, counted(lag.records, "record"), partition.to_string())};
  };
  if (consumer.state_topics.contains(partition.topic)) return std::nullopt;
  const bool is_subscribed = consumer.subscriber_of(partition.topic) != nullptr;
  if (cursor.client == nullptr) return is_subscribed ? pending("read", cursor.unread()) : std::nullopt;
  // Without a member, it may be restarting, reconnecting or processing, or it may have finished.
  const Instant active_at = std::max(cursor.active_at, consumer.changed_at);
  const bool may_return =
      cursor.waiting_since ? health_.length(active_at, now) < HealthyPeriod::aftermath : now - active_at < uncommitted_idle_max;
  if (!is_subscribed && (!may_return || cursor.client->has_finished)) return std::nullopt;
  if (auto unread = pending("read", cursor.unread())) return unread;
  if (!cursor.has_uncommitted()) return std::nullopt;
  Instant worked_at = consumer.progressed_at;
  if (const auto wrote = wrote_at_.find(cursor.client->source.application); wrote != wrote_at_.end())
    worked_at = std::clamp(wrote->second, worked_at, worked_at + uncommitted_work_max);
  Duration idle_max = consumer.is_group ? uncommitted_idle_max : groupless_idle_max;
  if (is_subscribed && cursor.is_commit_overdue()) idle_max += std::min(consumer.poll_interval, overdue_commit_wait_max);
  const bool is_idle = health_.length(worked_at, now) >= idle_max;
  if (is_idle && !(is_subscribed && (cursor.is_repeating(now) || consumer.is_rebalancing()))) return std::nullopt;
  return cursor.committed < 0 ? pending("finished with the last", cursor.data_end - 1) : pending("committed", cursor.committed);
}

void ReadProgress::add_pending(Duration tolerance, Instant now, std::vector<PendingWork>& pending) const {
  for (const auto& [key, consumer] : consumers_) {
    for (const auto& [partition, cursor] : consumer.cursors) {
      if (auto work = pending_of(consumer, partition, cursor, tolerance, now)) pending.push_back(std::move(*work));
    }
  }
}

}  // namespace squall::scenarios
