#include "core/runtime/events.h"

#include <algorithm>
#include <array>

namespace squall::runtime {
namespace {

constexpr std::array every_event{
#define SQUALL_EVENT_NAME(name, value, text) EventName::name,
    SQUALL_EVENTS(SQUALL_EVENT_NAME)
#undef SQUALL_EVENT_NAME
};

struct Fields {
  EventName event;
  std::array<std::string_view, 7> names;  // those behind the last are empty
};

constexpr std::array every_fields{
    Fields{EventName::node_started, {"node_id", "cluster"}},
    Fields{EventName::node_stopped, {"node_id"}},
    Fields{EventName::log_recovered, {"partition", "end", "bytes_cut", "restarted"}},
    Fields{EventName::log_truncated, {"partition", "offset", "high_watermark", "log_start", "gap_end", "restarted"}},
    Fields{EventName::segment_rolled, {"partition", "base"}},
    Fields{EventName::segment_deleted, {"partition", "base"}},
    Fields{EventName::log_cleaned, {"partition", "from", "to", "bytes_before", "bytes_after", "records_removed"}},
    Fields{EventName::log_uncleanable, {"partition", "at", "reason", "remedy"}},
    Fields{EventName::segment_swap, {"partition", "base", "step"}},
    Fields{EventName::log_start_moved, {"partition", "offset"}},
    Fields{EventName::high_watermark_moved, {"partition", "offset"}},
    Fields{EventName::records_appended, {"partition", "first", "last"}},
    Fields{EventName::log_flushed, {"partition", "offset"}},
    Fields{EventName::log_dir_failed, {"dir", "error", "in"}},
    Fields{EventName::topic_created, {"topic", "partitions"}},
    Fields{EventName::topic_deleted, {"topic"}},
    Fields{EventName::partitions_added, {"topic", "partitions"}},
    Fields{EventName::setting_ignored, {"resource", "name", "key", "reason"}},
    Fields{EventName::config_changed, {"type", "name", "value"}},
    Fields{EventName::connection_opened, {"connection", "peer"}},
    Fields{EventName::connection_closed, {"connection", "reason"}},
    Fields{EventName::request_rejected, {"reason", "connection", "peer", "api", "version", "field"}},
    Fields{EventName::producer_fenced, {"partition", "producer", "sequence"}},
    Fields{EventName::duplicate_batch, {"partition", "offset"}},
    Fields{EventName::sequence_gap, {"partition", "producer", "sequence"}},
    Fields{EventName::records_acknowledged, {"topic", "partition", "offset", "records"}},
    Fields{EventName::records_consumed, {"topic", "partition", "offset", "records"}},
    Fields{EventName::client_retried, {"topic", "partition", "records", "attempt", "error"}},
    Fields{EventName::listener_opened, {"host", "port"}},
    Fields{EventName::controller_elected, {"epoch"}},
    Fields{EventName::leader_elected, {"partition", "leader", "epoch", "topic_id", "log_end", "last_epoch", "unclean"}},
    Fields{EventName::isr_shrunk, {"partition", "leader", "epoch", "in_sync"}},
    Fields{EventName::isr_expanded, {"partition", "leader", "epoch", "in_sync"}},
    Fields{EventName::checkpoint_ignored, {"partition", "dir", "file", "at", "reason"}},
    Fields{EventName::log_quarantined, {"partition", "at", "reason"}},
    Fields{EventName::quorum_role_changed, {"role", "epoch", "leader"}},
    Fields{EventName::metadata_replayed, {"base", "end", "epoch", "crc"}},
    Fields{EventName::metadata_loaded, {"offset", "epoch"}},
    Fields{EventName::log_removed, {"partition", "stray", "remedy"}},
    Fields{EventName::controller_missing, {"for_ms", "epoch", "voters", "starting"}},
    Fields{EventName::registration_refused, {"node_id", "error"}},
    Fields{EventName::voter_unreachable, {"node_id", "host", "port", "error"}},
    Fields{EventName::group_rebalancing, {"group", "generation", "members", "reason"}},
    Fields{EventName::group_stable, {"group", "generation", "members"}},
    Fields{EventName::coordinator_loaded, {"partition", "groups", "transactions"}},
    Fields{EventName::transaction_state_changed,
           {"transactional_id", "state", "durable", "producer_id", "epoch", "partitions"}},
    Fields{EventName::transaction_timed_out, {"transactional_id", "producer_id"}},
    Fields{EventName::mirror_failed, {"partition", "reason"}},
    Fields{EventName::mirror_stopped, {"partition", "offset", "aborted"}},
    Fields{EventName::mirror_fetch_failed, {"link", "reason"}},
    Fields{EventName::mirror_skipped, {"partition", "from", "to"}},
    Fields{EventName::corrupt_batch_fetched, {"partition", "leader", "offset", "reason", "remedy"}},
    Fields{EventName::local_log_start_moved, {"partition", "offset"}},
    Fields{EventName::remote_copy_started, {"partition", "segment", "from", "to"}},
    Fields{EventName::remote_copy_finished, {"partition", "segment", "from", "to", "bytes"}},
    Fields{EventName::remote_copy_aborted, {"partition", "segment", "from", "to"}},
    Fields{EventName::remote_segment_deleted, {"partition", "segment", "from", "to"}},
    Fields{EventName::remote_objects_deleted, {"partition", "objects", "reason"}},
    Fields{EventName::remote_storage_failed, {"operation", "partition", "reason", "suppressed"}},
    Fields{EventName::coordinator_unavailable, {"topic", "reason"}},
    Fields{EventName::share_partition_loaded, {"group", "partition", "start"}},
    Fields{EventName::share_locks_expired, {"group", "partition", "records"}},
    Fields{EventName::share_records_dropped, {"group", "partition", "first", "last", "reason"}},
    Fields{EventName::link_connected, {"link", "source_cluster"}},
    Fields{EventName::link_failed, {"link", "reason"}},
    Fields{EventName::replication_reduced, {"topic", "replicas", "default"}},
    Fields{EventName::feature_not_implemented, {"feature", "finalized"}},
    Fields{EventName::coordinator_unloaded, {"partition"}},
    Fields{EventName::zab_role_changed, {"role", "epoch", "leader", "serves"}},
    Fields{EventName::transaction_applied, {"zxid", "crc"}},
    Fields{EventName::session_expired, {"session"}},
    Fields{EventName::controller_phase, {"phase", "epoch", "partitions", "why"}},
    Fields{EventName::partitions_assigned, {"group", "generation", "partitions"}},
    Fields{EventName::partitions_revoked, {"group", "partitions", "lost"}},
    Fields{EventName::offset_committed, {"group", "generation", "topic", "partition", "offset"}},
    Fields{EventName::authentication_failed, {"connection", "peer", "listener", "mechanism", "reason"}},
    Fields{EventName::jwks_refresh_failed, {"listener", "reason"}},
    Fields{EventName::authorization_denied, {"principal", "host", "api", "operation", "resource", "rule", "suppressed"}},
    Fields{EventName::acls_loaded, {"acls"}},
    Fields{EventName::remote_read, {"partition", "offset", "bytes"}},
    Fields{EventName::remote_read_failed, {"partition", "object", "reason", "detail"}},
    Fields{EventName::replica_restored, {"partition", "offset", "log_start"}},
    Fields{EventName::log_moved, {"partition", "source", "dir"}},
    Fields{EventName::tls_loaded, {"listener", "subject", "expires_ms"}},
    Fields{EventName::tls_reload_failed, {"listener", "reason"}},
    Fields{EventName::tls_handshake_failed, {"listener", "peer", "reason", "detail"}},
    Fields{EventName::log_move_failed, {"partition", "dir", "reason"}},
    Fields{EventName::log_damaged, {"partition", "from", "to", "reason", "remedy"}},
    Fields{EventName::disk_full, {"dir", "action"}},
    Fields{EventName::log_repaired, {"partition", "end", "from", "to"}},
    Fields{EventName::log_refilled, {"partition", "end", "from", "to"}},
    Fields{EventName::logs_compared, {"partition", "leader", "last_leader", "log_end", "missing"}},
    Fields{EventName::loss_possible, {"partition", "from", "reason", "remedy"}},
    Fields{EventName::records_lost, {"partition", "from", "to", "reason", "remedy"}},
    Fields{EventName::token_refresh_failed, {"reason"}},
    Fields{EventName::remote_data_damaged, {"partition", "from", "to", "reason", "remedy"}},
    Fields{EventName::remote_data_restored, {"partition", "from", "to", "reason"}},
    Fields{EventName::link_incomplete, {"link", "subject", "reason", "remedy"}},
};

}  // namespace

std::span<const std::string_view> fields_of(EventName name) {
  const auto found = std::ranges::find(every_fields, name, &Fields::event);
  if (found == every_fields.end()) return {};
  const auto end = std::ranges::find(found->names, std::string_view{});
  return {found->names.begin(), end};
}

std::string_view to_string(EventName name) {
  switch (name) {
#define SQUALL_EVENT_TEXT(name, value, text) \
  case EventName::name: return text;
    SQUALL_EVENTS(SQUALL_EVENT_TEXT)
#undef SQUALL_EVENT_TEXT
  }
  return "unknown-event";
}

std::optional<EventName> event_named(std::string_view text) {
  for (const EventName name : every_event) {
    if (to_string(name) == text) return name;
  }
  return std::nullopt;
}

std::span<const EventName> all_events() { return every_event; }

}  // namespace squall::runtime
