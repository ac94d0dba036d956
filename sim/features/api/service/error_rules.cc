#include "sim/features/api/service/error_rules.h"

#include <algorithm>
#include <initializer_list>

namespace squall::scenarios {
namespace {

using protocol::ApiKey;
using KafkaError = protocol::ErrorCode;

bool is_among(KafkaError code, std::initializer_list<KafkaError> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

bool is_routing_error(KafkaError code) {
  using enum protocol::ErrorCode;
  return is_among(code, {unknown_topic_or_partition, unknown_topic_id, inconsistent_topic_id, not_leader_or_follower,
                         leader_not_available, replica_not_available, fenced_leader_epoch, unknown_leader_epoch});
}

bool is_normal_outcome(ApiKey api, KafkaError code) {
  using enum protocol::ErrorCode;
  switch (api) {
    // The producer judges sequence errors, because only it knows which batches were acknowledged.
    case ApiKey::produce:
      return is_among(code, {out_of_order_sequence_number, duplicate_sequence_number, message_too_large, record_list_too_large,
                             invalid_timestamp, not_enough_replicas, not_enough_replicas_after_append});
    // positions_kept judges whether the offset was in the log. Any session may be evicted from a small cache.
    case ApiKey::fetch: return is_among(code, {offset_out_of_range, fetch_session_id_not_found});
    case ApiKey::delete_records: return is_among(code, {offset_out_of_range, policy_violation});
    case ApiKey::create_topics: return is_among(code, {topic_already_exists, invalid_replication_factor});
    case ApiKey::delete_topics: return is_among(code, {unknown_topic_or_partition, topic_deletion_disabled});
    case ApiKey::create_partitions:
      return is_among(code,
                      {unknown_topic_or_partition, invalid_partitions, invalid_replication_factor, reassignment_in_progress});
    case ApiKey::alter_partition_reassignments:
      return is_among(code, {no_reassignment_in_progress, invalid_replica_assignment});
    case ApiKey::elect_leaders: return is_among(code, {election_not_needed, preferred_leader_not_available});
    case ApiKey::describe_configs:
    case ApiKey::incremental_alter_configs: return code == unknown_topic_or_partition;
    default: return false;
  }
}

bool follows_a_change(ApiKey api, KafkaError code) {
  using enum protocol::ErrorCode;
  switch (api) {
    case ApiKey::produce:
    case ApiKey::delete_records: return is_routing_error(code) || code == request_timed_out;
    case ApiKey::fetch:
      return is_routing_error(code) ||
             is_among(code, {invalid_fetch_session_epoch, fetch_session_topic_id_error, offset_not_available});
    case ApiKey::list_offsets: return is_routing_error(code) || code == offset_not_available;
    case ApiKey::offset_for_leader_epoch:
    case ApiKey::metadata: return is_routing_error(code);
    case ApiKey::init_producer_id: return is_among(code, {coordinator_load_in_progress, request_timed_out, not_controller});
    default: return is_among(code, {not_controller, request_timed_out, unknown_topic_or_partition});
  }
}

bool changes_metadata(ApiKey api) {
  return api == ApiKey::create_topics || api == ApiKey::incremental_alter_configs || api == ApiKey::unregister_broker ||
         api == ApiKey::alter_partition_reassignments || api == ApiKey::elect_leaders;
}

}  // namespace

ErrorCause cause_of(ApiKey api, KafkaError code, SenderKind sender) {
  if (code == KafkaError::kafka_storage_error) return ErrorCause::disk;
  if (code == KafkaError::unknown_server_error) return ErrorCause::server_defect;
  if (code == KafkaError::corrupt_message) return api == ApiKey::produce ? ErrorCause::server_defect : ErrorCause::lost_data;
  // Lost metadata restarts the producer ids and may change the cluster id.
  if (code == KafkaError::invalid_producer_epoch || code == KafkaError::inconsistent_cluster_id) return ErrorCause::lost_data;
  if (is_normal_outcome(api, code)) return ErrorCause::request;
  // Only a workload that provokes their rejection sends these.
  const bool is_of_brokers = api == ApiKey::alter_partition || api == ApiKey::broker_heartbeat ||
                             api == ApiKey::allocate_producer_ids || api == ApiKey::assign_replicas_to_dirs;
  if (sender == SenderKind::workload && is_of_brokers) return ErrorCause::request;
  // Only an operator step deletes a topic by its id, and it may repeat the request.
  if (sender == SenderKind::harness && api == ApiKey::delete_topics && code == KafkaError::unknown_topic_id) {
    return ErrorCause::request;
  }
  if (sender == SenderKind::server) return code == KafkaError::invalid_request ? ErrorCause::lost_data : ErrorCause::change;
  if (follows_a_change(api, code)) return ErrorCause::change;
  return sender == SenderKind::harness && changes_metadata(api) ? ErrorCause::request : ErrorCause::server_defect;
}

bool is_coordinator_outcome(ApiKey api, KafkaError code, bool has_transactional_id) {
  using enum protocol::ErrorCode;
  const bool is_moving = is_among(code, {coordinator_not_available, not_coordinator, coordinator_load_in_progress});
  const bool is_of_member =
      is_moving || is_among(code, {unknown_member_id, illegal_generation, rebalance_in_progress, fenced_instance_id});
  const bool is_of_producer = is_moving || is_among(code, {invalid_producer_epoch, producer_fenced, invalid_producer_id_mapping,
                                                           invalid_txn_state, transaction_abortable, concurrent_transactions});
  const bool is_of_commit = is_of_member || is_among(code, {unknown_topic_or_partition, unknown_topic_id, request_timed_out,
                                                            offset_metadata_too_large, invalid_commit_offset_size,
                                                            group_id_not_found, stale_member_epoch});
  switch (api) {
    case ApiKey::find_coordinator: return is_moving;
    case ApiKey::join_group:
      return is_of_member || is_among(code, {member_id_required, inconsistent_group_protocol, group_max_size_reached,
                                             invalid_session_timeout, unreleased_instance_id});
    case ApiKey::sync_group: return is_of_member || code == inconsistent_group_protocol;
    case ApiKey::heartbeat:
    case ApiKey::leave_group: return is_of_member;
    case ApiKey::consumer_group_heartbeat:
      return is_moving ||
             is_among(code, {unknown_member_id, fenced_member_epoch, fenced_instance_id, unreleased_instance_id,
                             group_max_size_reached, group_id_not_found, unsupported_assignor, unsupported_version});
    case ApiKey::offset_commit: return is_of_commit;
    case ApiKey::offset_fetch: return is_of_commit || code == unstable_offset_commit;
    case ApiKey::txn_offset_commit: return is_of_commit || is_of_producer;
    case ApiKey::add_partitions_to_txn:
      return is_of_producer || is_among(code, {unknown_topic_or_partition, operation_not_attempted});
    case ApiKey::add_offsets_to_txn:
    case ApiKey::end_txn: return is_of_producer;
    case ApiKey::write_txn_markers: return code == invalid_producer_epoch;
    case ApiKey::init_producer_id: return has_transactional_id && is_of_producer;
    case ApiKey::produce: return has_transactional_id && (is_of_producer || code == network_exception);
    default: return false;
  }
}

bool is_denial(KafkaError code) {
  using enum protocol::ErrorCode;
  return is_among(code, {topic_authorization_failed, group_authorization_failed, cluster_authorization_failed,
                         transactional_id_authorization_failed, throttling_quota_exceeded});
}

}  // namespace squall::scenarios
