// The vocabulary of named product events.
//
// In the virtual world they feed the trace hash, the scenario triggers, the checks and the timeline; in production they are
// the structured log. An event is something an operator would want to know happened; it carries typed fields, no prose.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "core/runtime/event_fields.h"

namespace squall::runtime {

// Values are stable: they are hashed into traces. Append only.
#define SQUALL_EVENTS(X)                                        \
  X(node_started, 1, "node-started")                            \
  X(node_stopped, 2, "node-stopped")                            \
  X(log_recovered, 3, "log-recovered")                          \
  X(log_truncated, 4, "log-truncated")                          \
  X(segment_rolled, 5, "segment-rolled")                        \
  X(segment_deleted, 6, "segment-deleted")                      \
  X(log_start_moved, 7, "log-start-moved")                      \
  X(high_watermark_moved, 8, "high-watermark-moved")            \
  X(records_appended, 9, "records-appended")                    \
  X(log_flushed, 10, "log-flushed")                             \
  X(log_dir_failed, 11, "log-dir-failed")                       \
  X(topic_created, 12, "topic-created")                         \
  X(topic_deleted, 13, "topic-deleted")                         \
  X(partitions_added, 14, "partitions-added")                   \
  X(config_changed, 15, "config-changed")                       \
  X(connection_opened, 16, "connection-opened")                 \
  X(connection_closed, 17, "connection-closed")                 \
  X(request_rejected, 18, "request-rejected")                   \
  X(producer_fenced, 19, "producer-fenced")                     \
  X(duplicate_batch, 20, "duplicate-batch")                     \
  X(sequence_gap, 21, "sequence-gap")                           \
  X(records_acknowledged, 22, "records-acknowledged")           \
  X(records_consumed, 23, "records-consumed")                   \
  X(client_retried, 24, "client-retried")                       \
  X(listener_opened, 25, "listener-opened")                     \
  X(leader_elected, 26, "leader-elected")                       \
  X(isr_shrunk, 27, "isr-shrunk")                               \
  X(isr_expanded, 28, "isr-expanded")                           \
  X(controller_elected, 29, "controller-elected")               \
  X(checkpoint_ignored, 30, "checkpoint-ignored")               \
  X(log_quarantined, 31, "log-quarantined")                     \
  X(quorum_role_changed, 32, "quorum-role-changed")             \
  X(metadata_replayed, 33, "metadata-replayed")                 \
  X(metadata_loaded, 34, "metadata-loaded")                     \
  X(log_removed, 35, "log-removed")                             \
  X(controller_missing, 36, "controller-missing")               \
  X(registration_refused, 37, "registration-refused")           \
  X(voter_unreachable, 38, "voter-unreachable")                 \
  X(group_rebalancing, 39, "group-rebalancing")                 \
  X(group_stable, 40, "group-stable")                           \
  X(coordinator_loaded, 41, "coordinator-loaded")               \
  X(coordinator_unloaded, 42, "coordinator-unloaded")           \
  X(zab_role_changed, 43, "zab-role-changed")                   \
  X(transaction_applied, 44, "transaction-applied")             \
  X(session_expired, 45, "session-expired")                     \
  X(controller_phase, 46, "controller-phase")                   \
  X(partitions_assigned, 47, "partitions-assigned")             \
  X(partitions_revoked, 48, "partitions-revoked")               \
  X(offset_committed, 49, "offset-committed")                   \
  X(log_damaged, 50, "log-damaged")                             \
  X(log_repaired, 51, "log-repaired")                           \
  X(coordinator_unavailable, 52, "coordinator-unavailable")     \
  X(replication_reduced, 53, "replication-reduced")             \
  X(setting_ignored, 54, "setting-ignored")                     \
  X(log_cleaned, 95, "log-cleaned")                             \
  X(log_uncleanable, 96, "log-uncleanable")                     \
  X(segment_swap, 97, "segment-swap")                           \
  X(feature_not_implemented, 55, "feature-not-implemented")     \
  X(disk_full, 56, "disk-full")                                 \
  X(authentication_failed, 120, "authentication-failed")        \
  X(jwks_refresh_failed, 121, "jwks-refresh-failed")            \
  X(authorization_denied, 130, "authorization-denied")          \
  X(acls_loaded, 131, "acls-loaded")                            \
  X(link_connected, 170, "link-connected")                      \
  X(link_failed, 171, "link-failed")                            \
  X(tls_loaded, 70, "tls-loaded")                               \
  X(tls_reload_failed, 71, "tls-reload-failed")                 \
  X(tls_handshake_failed, 72, "tls-handshake-failed")           \
  X(mirror_failed, 150, "mirror-failed")                        \
  X(mirror_stopped, 151, "mirror-stopped")                      \
  X(mirror_fetch_failed, 152, "mirror-fetch-failed")            \
  X(mirror_skipped, 153, "mirror-skipped")                      \
  X(corrupt_batch_fetched, 154, "corrupt-batch-fetched")        \
  X(local_log_start_moved, 140, "local-log-start-moved")        \
  X(remote_copy_started, 141, "remote-copy-started")            \
  X(remote_copy_finished, 142, "remote-copy-finished")          \
  X(remote_copy_aborted, 143, "remote-copy-aborted")            \
  X(remote_segment_deleted, 144, "remote-segment-deleted")      \
  X(remote_objects_deleted, 145, "remote-objects-deleted")      \
  X(remote_storage_failed, 146, "remote-storage-failed")        \
  X(remote_read, 147, "remote-read")                            \
  X(remote_read_failed, 148, "remote-read-failed")              \
  X(replica_restored, 149, "replica-restored")                  \
  X(log_moved, 80, "log-moved")                                 \
  X(log_move_failed, 81, "log-move-failed")                     \
  X(transaction_state_changed, 90, "transaction-state-changed") \
  X(transaction_timed_out, 91, "transaction-timed-out")         \
  X(log_refilled, 58, "log-refilled")                           \
  X(logs_compared, 180, "logs-compared")                        \
  X(loss_possible, 181, "loss-possible")                        \
  X(records_lost, 57, "records-lost")                           \
  X(token_refresh_failed, 122, "token-refresh-failed")          \
  X(remote_data_damaged, 160, "remote-data-damaged")            \
  X(remote_data_restored, 161, "remote-data-restored")          \
  X(link_incomplete, 172, "link-incomplete")                    \
  X(share_partition_loaded, 190, "share-partition-loaded")      \
  X(share_locks_expired, 191, "share-locks-expired")            \
  X(share_records_dropped, 192, "share-records-dropped")

enum class EventName : std::uint16_t {
#define SQUALL_EVENT_VALUE(name, value, text) name = value,
  SQUALL_EVENTS(SQUALL_EVENT_VALUE)
#undef SQUALL_EVENT_VALUE
};

[[nodiscard]] std::string_view to_string(EventName name);
[[nodiscard]] std::optional<EventName> event_named(std::string_view text);
[[nodiscard]] std::span<const EventName> all_events();
// The fields that such an event can carry; `node`, who emitted it, goes without saying.
[[nodiscard]] std::span<const std::string_view> fields_of(EventName name);

}  // namespace squall::runtime
