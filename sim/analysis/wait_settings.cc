#include "sim/analysis/wait_settings.h"

#include <algorithm>
#include <set>

#include "core/protocol/internal_topics.h"
#include "sim/analysis/settings.h"

namespace squall::scenarios {
namespace {

WaitSetting server_timer(const Plan& plan, std::string_view key) { return {std::string{key}, server_time_setting(plan, key)}; }

WaitSetting broker_session_setting(const Plan& plan, const Wait& wait) {
  return server_timer(plan, wait.is_zookeeper_mode ? "zookeeper.session.timeout.ms" : "broker.session.timeout.ms");
}

std::optional<WaitSetting> replica_setting(const Plan& plan, const Wait& wait, std::string_view topic) {
  // A server that fails by itself would do so with any number of replicas.
  if (wait.obstacle.exit != not_recorded) return std::nullopt;
  const bool is_of_records = wait.log == AwaitedLog::records;
  const bool is_of_offsets = wait.log == AwaitedLog::offsets;
  const protocol::InternalTopicInfo* const internal =
      protocol::find_internal_topic(wait.log == AwaitedLog::share_state ? protocol::share_state_topic_name
                                    : is_of_offsets                     ? protocol::offsets_topic_name
                                                                        : protocol::transaction_state_topic_name);
  if (wait.awaited == Awaited::only_replica || wait.obstacle.kind == Obstacle::Kind::lost) {
    if (is_of_records)
      return topic.empty() ? WaitSetting{"replication.factor"}
                           : WaitSetting{"replication.factor", std::int64_t{plan.replication_of(topic)}};
    WaitSetting setting{std::string{internal->replication_key}};
    if (wait.awaited == Awaited::only_replica) setting.value = std::int64_t{1};
    return setting;
  }
  if (wait.awaited == Awaited::min_isr)
    return WaitSetting{is_of_records || is_of_offsets ? "min.insync.replicas" : std::string{internal->min_isr_key},
                       std::int64_t{wait.min_isr}};
  if (wait.awaited == Awaited::in_sync_replica) return WaitSetting{"unclean.leader.election.enable", false};
  return std::nullopt;
}

std::optional<WaitSetting> request_setting(const WorkloadPlan& workload, const WaitPart& part) {
  const ClientPlan& client = workload.client;
  // A timeout helps on a connection to the right server only if a new connection works better.
  const bool has_fired = part.ended_by == WaitEnd::request_timeout || part.ended_by == WaitEnd::connect_timeout;
  if (part.wait.awaited == Awaited::connection && !has_fired && part.wait.obstacle.kind != Obstacle::Kind::silent_connection)
    return std::nullopt;
  switch (part.wait.phase) {
    case RequestPhase::in_flight: return WaitSetting{"request.timeout.ms", workload.request_timeout};
    case RequestPhase::connecting: return WaitSetting{"socket.connection.setup.timeout.ms", client.connect_timeout};
    case RequestPhase::reconnect_backoff: return WaitSetting{"reconnect.backoff.max.ms", client.reconnect_backoff_max};
    case RequestPhase::retry_backoff: return WaitSetting{"retry.backoff.max.ms", workload.retry_backoff_max};
    case RequestPhase::answered:
      if (part.wait.awaited == Awaited::old_leader) return WaitSetting{"metadata.max.age.ms", client.metadata_max_age};
      return std::nullopt;
    default: return std::nullopt;
  }
}

std::optional<WaitSetting> group_setting(const Plan& plan, const GroupPlan& group, const WaitPart& part) {
  const bool is_classic = group.protocol != "consumer";
  if (part.ended_by == WaitEnd::member_session)
    return WaitSetting{is_classic ? "session.timeout.ms" : "group.consumer.session.timeout.ms", group.session_timeout};
  if (part.ended_by == WaitEnd::poll_interval || part.wait.awaited == Awaited::evicted_member)
    return WaitSetting{"max.poll.interval.ms", group.max_poll_interval};
  if (part.wait.awaited == Awaited::busy_member) return WaitSetting{"max.poll.records", group.poll_records};
  if (part.wait.awaited == Awaited::heartbeat)
    return WaitSetting{is_classic ? "heartbeat.interval.ms" : "group.consumer.heartbeat.interval.ms", group.heartbeat_interval};
  if (part.wait.awaited == Awaited::first_rebalance) return server_timer(plan, "group.initial.rebalance.delay.ms");
  return std::nullopt;
}

// The value is known if all transactional workloads agree on it, and no real client can have begun the transaction.
WaitSetting transaction_setting(const Plan& plan) {
  std::set<Duration> timeouts;
  for (const WorkloadPlan& one : plan.workloads) {
    if (one.kind == WorkloadKind::transactions) timeouts.insert(one.transactions.timeout);
    if (one.table && one.table->is_transactional()) timeouts.insert(one.table->transaction_timeout);
  }
  return timeouts.size() == 1 && !plan.outside_clients ? WaitSetting{"transaction.timeout.ms", *timeouts.begin()}
                                                       : WaitSetting{"transaction.timeout.ms"};
}

std::optional<WaitSetting> quota_setting(const WorkloadPlan& workload) {
  const std::string_view bytes = workload.kind == WorkloadKind::consume ? "consumer_byte_rate" : "producer_byte_rate";
  for (const std::string_view key : {bytes, std::string_view{"request_percentage"}}) {
    if (std::ranges::any_of(workload.quota, [key](const auto& one) { return one.first == key; }))
      return WaitSetting{std::string{key}};
  }
  return std::nullopt;
}

}  // namespace

std::optional<WaitSetting> setting_of(const Plan& plan, const WaitPart& part, std::string_view topic) {
  using enum Awaited;
  const Wait& wait = part.wait;
  const WorkloadPlan* const workload = part.workload == not_recorded ? nullptr : &plan.workloads.at(part.workload);
  if (wait.awaited == only_replica || wait.awaited == any_replica || wait.awaited == in_sync_replica || wait.awaited == min_isr)
    return replica_setting(plan, wait, topic.empty() && workload != nullptr ? workload->topic : topic);
  if (wait.awaited == record_lock || wait.awaited == expired_lock)
    return server_timer(plan, "group.share.record.lock.duration.ms");
  switch (part.ended_by) {
    case WaitEnd::broker_session: return broker_session_setting(plan, wait);
    case WaitEnd::replica_lag: return server_timer(plan, "replica.lag.time.max.ms");
    case WaitEnd::controller_election:
      return wait.is_zookeeper_mode ? broker_session_setting(plan, wait)
                                    : server_timer(plan, "controller.quorum.fetch.timeout.ms");
    case WaitEnd::transaction_timeout: return transaction_setting(plan);
    default: break;
  }
  if (workload == nullptr)
    return part.ended_by == WaitEnd::member_session ? std::optional{WaitSetting{"session.timeout.ms"}} : std::nullopt;
  if (wait.obstacle.kind == Obstacle::Kind::quota) return quota_setting(*workload);
  if (wait.obstacle.kind == Obstacle::Kind::disk && workload->kind != WorkloadKind::consume &&
      plan.topic_value(workload->topic, "flush.messages", "log.flush.interval.messages") == "1")
    return WaitSetting{"flush.messages", std::int64_t{1}};
  if (wait.awaited == fetch_wait) return WaitSetting{"fetch.max.wait.ms", workload->max_wait};
  if (wait.awaited == in_flight_limit) return WaitSetting{"max.in.flight.requests.per.connection", workload->in_flight};
  if (wait.phase != RequestPhase::none) return request_setting(*workload, part);
  return workload->group ? group_setting(plan, *workload->group, part) : std::nullopt;
}

}  // namespace squall::scenarios
