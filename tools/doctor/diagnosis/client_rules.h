// The rules for causes in producers, consumers and topics.
#pragma once

#include "tools/doctor/diagnosis/rules.h"

namespace squall::doctor {

[[nodiscard]] Candidates find_cache_thrashing(const ClusterView& view);
[[nodiscard]] Candidates find_rebalance_storms(const ClusterView& view);
[[nodiscard]] Candidates find_offset_rewinds(const ClusterView& view);
[[nodiscard]] Candidates find_slow_consumers(const ClusterView& view);
[[nodiscard]] Candidates find_slow_partitions(const ClusterView& view);
[[nodiscard]] Candidates find_hot_keys(const ClusterView& view);
[[nodiscard]] Candidates find_retry_storms(const ClusterView& view);
[[nodiscard]] Candidates find_hanging_transactions(const ClusterView& view);
[[nodiscard]] Candidates find_producer_fencing(const ClusterView& view);
[[nodiscard]] Candidates find_transaction_aborts(const ClusterView& view);
[[nodiscard]] Candidates find_rejected_records(const ClusterView& view);
[[nodiscard]] Candidates find_unknown_topics(const ClusterView& view);
[[nodiscard]] Candidates find_unavailable_coordinators(const ClusterView& view);
[[nodiscard]] Candidates find_producer_id_leaks(const ClusterView& view);
[[nodiscard]] Candidates find_connection_storms(const ClusterView& view);
[[nodiscard]] Candidates find_request_floods(const ClusterView& view);
[[nodiscard]] Candidates find_traffic_surges(const ClusterView& view);
[[nodiscard]] Candidates find_skipped_records(const ClusterView& view);
[[nodiscard]] Candidates find_retention_drops(const ClusterView& view);
[[nodiscard]] Candidates find_deleted_topics(const ClusterView& view);

// Whether records wait for a group or a transaction, and the window is too short to show if that is usual.
[[nodiscard]] bool has_doubtful_backlog(const ClusterView& view);
[[nodiscard]] bool has_doubtful_transaction(const ClusterView& view);

[[nodiscard]] bool has_hot_partition(const ClusterView& view, std::string_view topic);
[[nodiscard]] Evidence group_lag_evidence(const Timeline& time, const GroupView& group);

}  // namespace squall::doctor
