#include "sim/scenario/language/api_errors.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

namespace squall::scenarios {
namespace api_error_rows {
namespace {

using enum protocol::ApiKey;
using enum protocol::ErrorCode;
using enum ErrorEffect;
using enum ErrorCondition;
using Apis = std::vector<protocol::ApiKey>;

constexpr ErrorCondition not_retriable = broker_bug;

constexpr protocol::VersionRange since(std::int16_t version) { return {version, INT16_MAX}; }

struct Rows {
  std::vector<ApiError> all;
  bool is_per_partition = false;

  void add(const Apis& apis, protocol::ErrorCode code, ErrorEffect effect, std::string_view cause,
           ErrorCondition condition = always, protocol::VersionRange versions = since(0)) {
    for (const protocol::ApiKey api : apis) all.push_back({api, code, effect, condition, versions, is_per_partition, cause});
  }
};

// Kafka's Partition, ReplicaManager, DelayedProduce, KRaftMetadataCache and OffsetMetadataManager.
void add_partition_errors(Rows& rows) {
  rows.add({produce, fetch, list_offsets, offset_for_leader_epoch}, not_leader_or_follower, rejected,
           "The broker does not lead the partition");
  rows.add({produce}, not_leader_or_follower, applied, "The leadership ended after the append", acks_all);
  constexpr std::string_view offline = "The log directory is offline";
  rows.add({produce}, kafka_storage_error, rejected, offline, always, since(4));
  rows.add({fetch}, kafka_storage_error, rejected, offline, always, since(6));
  rows.add({list_offsets, offset_for_leader_epoch}, kafka_storage_error, rejected, offline);
  rows.add({produce}, not_enough_replicas, rejected, "The ISR is below min.insync.replicas", acks_all);
  rows.add({produce}, not_enough_replicas_after_append, applied, "The ISR shrank after the append", acks_all);
  rows.add({produce}, request_timed_out, applied, "A follower did not fetch within the request's timeout", acks_all);
  rows.add({produce}, unknown_server_error, rejected, "The append threw an unexpected exception", not_retriable);
  rows.add({fetch}, offset_out_of_range, rejected, "A stale replica's log ends before the offset", not_retriable);
  constexpr std::string_view lags = "The broker's metadata is older than the client's";
  rows.add({fetch}, unknown_leader_epoch, rejected, lags, always, since(9));
  rows.add({list_offsets}, unknown_leader_epoch, rejected, lags, always, since(4));
  rows.add({offset_for_leader_epoch}, unknown_leader_epoch, rejected, lags, always, since(2));
  rows.add({produce, fetch}, unknown_topic_or_partition, rejected, lags, new_topic, {0, 12});
  rows.add({produce, fetch}, unknown_topic_id, rejected, lags, new_topic, since(13));
  rows.add({list_offsets}, unknown_topic_or_partition, rejected, lags, new_topic);
  constexpr std::string_view new_leader = "A new leader's high watermark lags";
  rows.add({list_offsets}, offset_not_available, rejected, new_leader, always, since(5));
  rows.add({list_offsets}, leader_not_available, rejected, new_leader, always, {1, 4});
  rows.add({metadata}, leader_not_available, rejected, "The partition has no leader");
  rows.add({metadata}, listener_not_found, rejected, "The leader has no live endpoint", always, since(6));
  rows.add({offset_fetch}, unstable_offset_commit, rejected, "An offset commit is pending", stable_offsets, since(7));
}

// Kafka's GroupCoordinatorService, CoordinatorOperationExceptionHelper, TransactionStateManager and ProducerIdManager.
void add_coordinator_errors(Rows& rows) {
  const Apis writers{offset_commit,         sync_group,         leave_group, consumer_group_heartbeat, share_group_heartbeat,
                     add_partitions_to_txn, add_offsets_to_txn, end_txn};
  const Apis others{offset_fetch, join_group, describe_groups, consumer_group_describe, delete_groups, offset_delete};
  constexpr std::string_view moved = "The coordinator moved";
  constexpr std::string_view loading = "The coordinator is loading its state";
  const auto add_unavailable = [&](const Apis& apis, ErrorCondition condition) {
    rows.add(apis, not_coordinator, rejected, moved, condition);
    rows.add(apis, coordinator_not_available, rejected, "The coordinator is stopping, or cannot write", condition);
  };
  const auto add_in_doubt = [&](const Apis& apis, ErrorCondition condition) {
    add_unavailable(apis, condition);
    rows.add(apis, not_coordinator, applied, "The coordinator moved after its write", condition);
    rows.add(apis, coordinator_not_available, applied, "The coordinator's write timed out", condition);
  };
  // A loading coordinator accepts every Heartbeat.
  for (const Apis& apis : {writers, others, Apis{list_groups, init_producer_id}})
    rows.add(apis, coordinator_load_in_progress, rejected, loading);
  rows.add({txn_offset_commit}, coordinator_load_in_progress, rejected, loading, always, since(2));
  for (const Apis& apis : {writers, Apis{txn_offset_commit}}) add_in_doubt(apis, always);
  add_in_doubt({init_producer_id}, transactional);
  for (const Apis& apis : {others, Apis{heartbeat}}) add_unavailable(apis, always);
  rows.add({find_coordinator}, coordinator_not_available, rejected, "The coordinator's partition has no leader");
}

// Kafka's GroupMetadataManager, TransactionCoordinator, FetchSession, SharePartitionManager and KafkaApis.
void add_state_errors(Rows& rows) {
  constexpr std::string_view rebalance = "Another member started a rebalance";
  rows.add({heartbeat}, rebalance_in_progress, rejected, rebalance);
  rows.add({sync_group}, rebalance_in_progress, applied, rebalance);
  rows.add({heartbeat, sync_group, offset_commit, txn_offset_commit}, illegal_generation, rejected,
           "A classic group completed a rebalance without the member", member);
  rows.add({heartbeat, join_group, sync_group, leave_group, offset_commit, txn_offset_commit, consumer_group_heartbeat,
            share_group_heartbeat},
           unknown_member_id, evicted, "The member's session expired", member);
  rows.add({consumer_group_heartbeat, share_group_heartbeat}, fenced_member_epoch, rejected, "The member missed an epoch",
           member);
  rows.add({offset_commit, offset_fetch}, stale_member_epoch, rejected,
           "A KIP-848 member got a new epoch while its request was in flight", member, since(9));
  rows.add({init_producer_id, add_partitions_to_txn, add_offsets_to_txn, end_txn}, concurrent_transactions, rejected,
           "The previous state change is not complete", transactional);
  constexpr std::string_view bumped = "The transaction timed out, or another instance started";
  rows.add({add_offsets_to_txn, end_txn}, producer_fenced, fenced, bumped, always, since(2));
  rows.add({add_offsets_to_txn, end_txn}, invalid_producer_epoch, fenced, bumped, always, {0, 1});
  constexpr std::string_view dropped = "The broker dropped the session";
  rows.add({fetch}, fetch_session_id_not_found, session_lost, dropped, in_session, since(7));
  rows.add({share_fetch, share_acknowledge}, share_session_not_found, session_lost, dropped, in_session);
  rows.add({share_fetch}, share_session_limit_reached, rejected, "The session cache is full", new_session);
  rows.add({metadata}, unknown_topic_or_partition, rejected, "The broker does not know the topic yet", new_topic);
  rows.add({offset_commit, txn_offset_commit, add_partitions_to_txn}, unknown_topic_or_partition, rejected,
           "The coordinator does not know the topic yet", new_topic);
  constexpr std::string_view quota = "The client exceeded a quota";
  rows.add({produce, fetch}, none, throttled, quota);
  rows.add({heartbeat}, none, throttled, quota, always, since(1));
  rows.add({fetch}, none, truncated, "A size limit cut the last batch");
}

// Kafka's ForwardingManager, ControllerApis and DelayedDeleteRecords.
void add_admin_errors(Rows& rows) {
  const Apis forwarded{create_topics, delete_topics, create_partitions, alter_configs, incremental_alter_configs};
  rows.add(forwarded, request_timed_out, applied, "The controller responded too late");
  rows.add(forwarded, request_timed_out, rejected, "No controller is active");
  constexpr std::string_view quota = "The client exceeded controller_mutation_rate";
  rows.add({create_topics}, throttling_quota_exceeded, rejected, quota, always, since(6));
  rows.add({delete_topics}, throttling_quota_exceeded, rejected, quota, always, since(5));
  rows.add({create_partitions}, throttling_quota_exceeded, rejected, quota, always, since(3));
  rows.add({delete_records}, not_leader_or_follower, rejected, "The broker does not lead the partition");
  rows.add({delete_records}, request_timed_out, applied, "A follower did not fetch within the request's timeout");
}

std::vector<ApiError> build() {
  Rows rows{.all = {}, .is_per_partition = true};
  add_partition_errors(rows);
  rows.is_per_partition = false;
  add_coordinator_errors(rows);
  add_state_errors(rows);
  add_admin_errors(rows);
  std::set apis{api_versions, describe_cluster, describe_configs, describe_topic_partitions, streams_group_heartbeat};
  for (const ApiError& row : rows.all) apis.insert(row.api);
  rows.add({apis.begin(), apis.end()}, network_exception, applied, "The connection closed before the response");
  rows.add({produce, offset_commit, join_group, sync_group, add_partitions_to_txn, add_offsets_to_txn, txn_offset_commit,
            end_txn, share_acknowledge},
           network_exception, rejected, "The connection closed before the broker read the request");
  return rows.all;
}

}  // namespace
}  // namespace api_error_rows

std::string ApiError::label() const {
  return fmt::format("{} {} ({})", protocol::to_string(api), protocol::to_string(code), effect_word());
}

std::string ApiError::limits() const {
  constexpr auto conditions =
      std::to_array<std::string_view>({"", "acks=all", "from a member", "with a transactional.id", "with require_stable",
                                       "in a session", "opening a session", "for a new topic", "not retriable"});
  std::vector<std::string> parts;
  if (versions.max < INT16_MAX) {
    parts.push_back(fmt::format("v{}-{}", versions.min, versions.max));
  } else if (versions.min > 0) {
    parts.push_back(fmt::format("v{}+", versions.min));
  }
  if (condition != ErrorCondition::always) parts.emplace_back(conditions[static_cast<std::size_t>(condition)]);
  if (is_per_partition) parts.emplace_back("per partition");
  return fmt::format("{}", fmt::join(parts, ", "));
}

std::span<const ApiError> all_api_errors() {
  static const std::vector<ApiError> rows = api_error_rows::build();
  return rows;
}

std::vector<const ApiError*> find_api_errors(std::string_view api, std::string_view error, std::string_view effect) {
  std::vector<const ApiError*> found;
  for (const ApiError& row : all_api_errors()) {
    const bool has_error = error == "any" ? row.condition < ErrorCondition::new_topic : error == protocol::to_string(row.code);
    if (has_error && (api == "any" || api == protocol::to_string(row.api)) && (effect == "any" || effect == row.effect_word()))
      found.push_back(&row);
  }
  return found;
}

}  // namespace squall::scenarios
