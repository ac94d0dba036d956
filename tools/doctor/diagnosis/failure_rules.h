// The rules for failures of storage and security, and for limits.
#pragma once

#include <string_view>

#include "tools/doctor/diagnosis/rules.h"

namespace squall::doctor {

// disk_rules.cc
[[nodiscard]] Candidates find_failed_disks(const ClusterView& view);
// unclean_elections.cc
[[nodiscard]] Candidates find_unclean_elections(const ClusterView& view);
// storage_rules.cc
[[nodiscard]] Candidates find_data_corruption(const ClusterView& view);
[[nodiscard]] Candidates find_cleaner_failures(const ClusterView& view);
[[nodiscard]] Candidates find_failed_log_moves(const ClusterView& view);
[[nodiscard]] Candidates find_store_failures(const ClusterView& view);
[[nodiscard]] Candidates find_transaction_failures(const ClusterView& view);
// remote_copy_rules.cc
[[nodiscard]] Candidates find_mirror_gaps(const ClusterView& view);
// security_rules.cc
[[nodiscard]] Candidates find_certificate_expiry(const ClusterView& view);
[[nodiscard]] Candidates find_tls_failures(const ClusterView& view);
[[nodiscard]] Candidates find_authentication_failures(const ClusterView& view);
[[nodiscard]] Candidates find_authorization_failures(const ClusterView& view);
// limit_rules.cc
[[nodiscard]] Candidates find_quota_throttling(const ClusterView& view);
[[nodiscard]] Candidates find_connection_limits(const ClusterView& view);
[[nodiscard]] Candidates find_descriptor_limits(const ClusterView& view);

// The family that a rule needs, and the reason to give if the sources lack it.
struct FailureMetric {
  std::string_view family;
  std::string_view if_missing;
};

// A Squall node omits the series of features that it does not use, so its own metrics always suffice.
template <const FailureMetric& Metric>
[[nodiscard]] std::string_view needs_family(const ClusterView& view) {
  const bool has_squall_pages = view.cluster.software != "kafka" && view.metrics.has("squall_node_start_time_seconds");
  return has_squall_pages || view.metrics.has(Metric.family) ? "" : Metric.if_missing;
}

namespace family {

inline constexpr FailureMetric elections{
    "squall_broker_unclean_leader_elections_total",
    "no count of unclean elections (kafka.controller:type=ControllerStats,name=UncleanLeaderElectionsPerSec)"};
inline constexpr FailureMetric directories{
    "squall_broker_log_directory_offline",
    "no state of the log directories (kafka.log:type=LogManager,name=LogDirectoryOffline)"};
inline constexpr FailureMetric damage{"squall_broker_damaged_replicas",
                                      "no squall_broker_damaged_replicas, for which Kafka has no MBean"};
inline constexpr FailureMetric cleaner{
    "squall_broker_cleaner_uncleanable_partitions",
    "no state of the cleaner (kafka.log:type=LogCleanerManager,name=uncleanable-partitions-count)"};
inline constexpr FailureMetric log_moves{"squall_broker_log_moves_failed_total",
                                         "no squall_broker_log_moves_failed_total, for which Kafka has no MBean"};
inline constexpr FailureMetric store{
    "squall_broker_remote_copy_errors_total",
    "no count of failed uploads (kafka.server:type=BrokerTopicMetrics,name=RemoteCopyErrorsPerSec)"};
inline constexpr FailureMetric upload_lag{"squall_partition_remote_copy_lag_bytes",
                                          "no upload lag (kafka.server:type=BrokerTopicMetrics,name=RemoteCopyLagBytes)"};
inline constexpr FailureMetric remote_reads{
    "squall_broker_remote_fetch_errors_total",
    "no count of failed remote reads (kafka.server:type=BrokerTopicMetrics,name=RemoteFetchErrorsPerSec)"};
inline constexpr FailureMetric markers{
    "squall_broker_transaction_marker_write_failures_total",
    "no squall_broker_transaction_marker_write_failures_total, for which Kafka has no MBean"};
inline constexpr FailureMetric certificates{"squall_tls_certificate_expiry_time_seconds",
                                            "no squall_tls_certificate_expiry_time_seconds, for which Kafka has no MBean"};
inline constexpr FailureMetric handshakes{
    "squall_tls_handshake_failures_total",
    "no squall_tls_handshake_failures_total; Kafka counts these as failed authentications"};
inline constexpr FailureMetric logins{
    "squall_broker_sasl_logins_total",
    "no count of logins (kafka.server:type=socket-server-metrics failed-authentication-total)"};
inline constexpr FailureMetric errors{"squall_broker_request_errors_total",
                                      "no error codes of responses (kafka.network:type=RequestMetrics,name=ErrorsPerSec)"};
inline constexpr FailureMetric throttling{
    "squall_quota_client_throttle_seconds_total",
    "no squall_quota_client_throttle_seconds_total; Kafka's throttle-time is only a mean"};
inline constexpr FailureMetric rejections{"squall_broker_rejected_requests_total",
                                          "no squall_broker_rejected_requests_total, for which Kafka has no MBean"};
inline constexpr FailureMetric descriptors{
    "squall_process_max_fds", "no count of file descriptors (process_open_fds and process_max_fds of the JMX exporter)"};

}  // namespace family
}  // namespace squall::doctor
