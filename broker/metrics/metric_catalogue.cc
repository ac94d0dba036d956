#include "broker/metrics/metric_catalogue.h"

#include <fmt/format.h>

namespace squall::broker {
namespace {

constexpr MetricType counter_type = MetricType::counter;
constexpr MetricType gauge_type = MetricType::gauge;
constexpr MetricType histogram_type = MetricType::histogram;

// clang-format off
constexpr MetricFamily node_families[] = {
    {"squall_node_info", gauge_type, "node_id, roles, rack, cluster_id, metadata_mode, endpoint",
     "Always 1. Roles are broker, controller, both with a comma, or zookeeper; the mode is kraft or zookeeper.",
     "kafka.server:type=app-info"},
    {"squall_node_start_time_seconds", gauge_type, "", "Start of the process, in Unix time.",
     "java.lang:type=Runtime StartTime"},
    {"squall_node_ready", gauge_type, "", "1 if /readyz succeeds.", "kafka.server:type=KafkaServer,name=BrokerState"},
    {"squall_event_loop_threads", gauge_type, "", "Threads that run requests. Divide the rate of busy time by it."},
    {"squall_event_loop_busy_seconds_total", counter_type, "", "Time that the event loop spent working, without stalls.",
     "kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent"},
    {"squall_event_loop_stall_seconds", histogram_type, "",
     "Periods of 50 ms or more in which the event loop could not run: the process was paused, or blocked in a write.",
     "java.lang:type=GarbageCollector CollectionTime"},
    {"squall_pool_threads", gauge_type, "pool, dir", "Threads that a pool has started: network, job, or a directory's disk or write pool. An unused pool has no series."},
    {"squall_pool_pending_tasks", gauge_type, "pool, dir", "Tasks that are queued or running in the pool."},
    {"squall_pool_tasks_total", counter_type, "pool, dir", "Tasks that the pool has completed."},
    {"squall_pool_busy_seconds_total", counter_type, "pool, dir", "Run time of those tasks. Divide its rate by the threads for the utilisation."},
    {"squall_pool_queue_seconds_total", counter_type, "pool, dir", "Time for which those tasks waited for a thread."},
    {"squall_network_received_bytes_total", counter_type, "", "Bytes read from all sockets, including replication."},
    {"squall_network_sent_bytes_total", counter_type, "", "Bytes written to all sockets, including replication."},
    {"squall_network_capacity_bytes_per_second", gauge_type, "",
     "Nominal speed of the fastest network interface, in each direction. Absent if unknown."},
    {"squall_network_rtt_seconds", gauge_type, "",
     "Median TCP round-trip time of the open connections. It rises when packets queue on a saturated link."},
    {"squall_network_send_queue_bytes", gauge_type, "", "Bytes written to sockets that have not reached the peer."},
    {"squall_accept_shortages_total", counter_type, "",
     "Times that a listener stopped accepting for lack of descriptors or stacks."},
    {"squall_disk_operation_seconds", histogram_type, "dir, operation",
     "Duration of disk calls: write, sync, or read (only reads that missed the page cache).",
     "kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs"},
    {"squall_disk_operations_in_flight", gauge_type, "dir", "Disk calls that have not returned."},
    {"squall_disk_written_bytes_total", counter_type, "dir", "Bytes written to files."},
    {"squall_disk_cold_read_bytes_total", counter_type, "dir", "Bytes of reads that missed the page cache."},
    {"squall_disk_cold_reads_total", counter_type, "", "Reads that missed the page cache."},
    {"squall_disk_size_bytes", gauge_type, "dir", "Size of the file system that holds the directory."},
    {"squall_disk_free_bytes", gauge_type, "dir", "Usable space of that file system."},
    {"squall_disk_inodes", gauge_type, "dir", "Inodes of that file system. Absent if it has no fixed number."},
    {"squall_disk_free_inodes", gauge_type, "dir", "Free inodes of that file system. Each segment takes about four."},
    {"squall_file_reopens_total", counter_type, "",
     "Files reopened after their descriptor was closed to stay within the limit."},
    {"squall_metrics_omitted", gauge_type, "kind",
     "Partitions, topics, groups, group_partitions or mirror_partitions that have no series of their own because of a limit."},
};

constexpr MetricFamily request_families[] = {
    {"squall_broker_requests_total", counter_type, "api", "Requests received.",
     "kafka.network:type=RequestMetrics,name=RequestsPerSec"},
    {"squall_broker_request_seconds", histogram_type, "api",
     "Time from a complete request to the end of its response. Fetch is split into FetchConsumer, FetchFollower and, for the"
     " metadata log, Fetch.", "kafka.network:type=RequestMetrics,name=TotalTimeMs"},
    {"squall_broker_request_phase_seconds", histogram_type, "api, phase",
     "Request time by phase: queue, local, remote, response_queue and send, which add up to the total; and receive, which "
     "precedes them.",
     "kafka.network:type=RequestMetrics,name=RequestQueueTimeMs, LocalTimeMs, RemoteTimeMs, ResponseQueueTimeMs, "
     "ResponseSendTimeMs"},
    {"squall_broker_errors_total", counter_type, "", "Error codes in responses."},
    {"squall_broker_request_errors_total", counter_type, "api, error", "Error codes in responses, by Kafka's name.",
     "kafka.network:type=RequestMetrics,name=ErrorsPerSec"},
    {"squall_broker_rejected_requests_total", counter_type, "",
     "Malformed or unsupported requests, and connections over a limit."},
    {"squall_broker_requests_in_purgatory", gauge_type, "", "Fetch requests that wait for records.",
     "kafka.server:type=DelayedOperationPurgatory,name=PurgatorySize"},
    {"squall_broker_request_memory_bytes", gauge_type, "", "Memory held by requests.",
     "kafka.network:type=SocketServer,name=MemoryPoolUsed"},
    {"squall_broker_pipeline_memory_bytes", gauge_type, "",
     "Memory of Produce requests that have no response yet, without their records. Pipelining pauses at 16 MiB."},
    {"squall_broker_pipelined_requests_total", counter_type, "",
     "Produce requests that were handled before the previous request of their connection had finished."},
    {"squall_broker_connections", gauge_type, "", "Open connections to a listener.",
     "kafka.server:type=socket-server-metrics connection-count"},
    {"squall_broker_accepted_connections_total", counter_type, "", "Connections accepted.",
     "kafka.server:type=socket-server-metrics connection-creation-total"},
    {"squall_broker_received_bytes_total", counter_type, "", "Bytes of requests.",
     "kafka.server:type=socket-server-metrics incoming-byte-total"},
    {"squall_broker_sent_bytes_total", counter_type, "", "Bytes of responses.",
     "kafka.server:type=socket-server-metrics outgoing-byte-total"},
    {"squall_acls", gauge_type, "", "ACLs that the node enforces. Absent without an authorizer.",
     "kafka.server:type=plugins acls-total-count"},
    {"squall_acl_allowed_total", counter_type, "", "Permission checks that passed. The filters of listings are not counted.",
     "kafka.server:type=plugins authorization-allowed-total"},
    {"squall_acl_denied_total", counter_type, "", "Permission checks that failed.",
     "kafka.server:type=plugins authorization-denied-total"},
    {"squall_acl_audit_suppressed_total", counter_type, "", "Denials that the audit log left out, as repeats or over its limit."},
    {"squall_broker_setting", gauge_type, "name",
     "Value of a numeric or boolean (0, 1) setting of the node, including dynamic changes."},
};

constexpr MetricFamily peer_families[] = {
    {"squall_peer_requests_total", counter_type, "channel, peer",
     "Requests that this node has finished with another node. The channel is replica_fetch, quorum or controller; the peer "
     "is a node id.", "kafka.server:type=FetcherStats,name=RequestsPerSec"},
    {"squall_peer_request_failures_total", counter_type, "channel, peer", "Those that got no response."},
    {"squall_peer_request_seconds_total", counter_type, "channel, peer",
     "Duration of those that got a response. Fetches include their long poll.",
     "kafka.server:type=ForwardingManager RemoteTimeMs.p99"},
    {"squall_peer_unanswered_seconds", gauge_type, "channel, peer",
     "How long this node has been trying without a response; 0 if it is not trying. A long poll takes up to 0.5 s."},
};

constexpr MetricFamily controller_families[] = {
    {"squall_controller_active", gauge_type, "", "1 on the active controller. The sum over the cluster should be 1.",
     "kafka.controller:type=KafkaController,name=ActiveControllerCount"},
    {"squall_controller_epoch", gauge_type, "",
     "The quorum's epoch. In ZooKeeper mode, the controller epoch on the active controller.",
     "kafka.server:type=raft-metrics current-epoch"},
    {"squall_controller_elections_total", counter_type, "", "Times that this node became the active controller.",
     "kafka.controller:type=KafkaController,name=NewActiveControllersCount"},
    {"squall_controller_log_comparisons_total", counter_type, "",
     "Leaders that this controller elected by comparing the replicas' logs. Each logs logs-compared."},
    {"squall_broker_possible_losses_total", counter_type, "",
     "Elections, truncations, recoveries and migration rollbacks that may have lost committed records. See loss-possible and "
     "records-lost."},
    {"squall_controller_topics", gauge_type, "",
     "Topics in the cluster. This and the next five families are exported by the active controller only.",
     "kafka.controller:type=KafkaController,name=GlobalTopicCount"},
    {"squall_controller_partitions", gauge_type, "", "Partitions in the cluster.",
     "kafka.controller:type=KafkaController,name=GlobalPartitionCount"},
    {"squall_controller_offline_partitions", gauge_type, "", "Partitions without a leader.",
     "kafka.controller:type=KafkaController,name=OfflinePartitionsCount"},
    {"squall_controller_preferred_leader_imbalance", gauge_type, "", "Partitions whose leader is not their first replica.",
     "kafka.controller:type=KafkaController,name=PreferredReplicaImbalanceCount"},
    {"squall_controller_reassigning_partitions", gauge_type, "", "Partitions that are being reassigned.",
     "kafka.server:type=ReplicaManager,name=ReassigningPartitions"},
    {"squall_controller_broker_fenced", gauge_type, "broker", "1 if the registered broker is fenced, otherwise 0.",
     "kafka.controller:type=KafkaController,name=FencedBrokerCount, ActiveBrokerCount"},
    {"squall_zookeeper_session_expirations_total", counter_type, "", "ZooKeeper sessions of this node that have expired.",
     "kafka.server:type=SessionExpireListener,name=ZooKeeperExpiresPerSec"},
};

constexpr MetricFamily quorum_families[] = {
    {"squall_quorum_leader", gauge_type, "", "Node id of the quorum's leader; -1 if unknown.",
     "kafka.server:type=raft-metrics current-leader"},
    {"squall_quorum_leader_changes_total", counter_type, "", "Times that this node learned of a leader in a new epoch."},
    {"squall_quorum_voters", gauge_type, "", "Number of voters.", "kafka.server:type=raft-metrics number-of-voters"},
    {"squall_quorum_high_watermark", gauge_type, "", "Committed offset of the metadata log; -1 if unknown.",
     "kafka.server:type=raft-metrics high-watermark"},
    {"squall_quorum_log_end_offset", gauge_type, "", "End of this node's metadata log.",
     "kafka.server:type=raft-metrics log-end-offset"},
    {"squall_quorum_replica_lag_records", gauge_type, "replica, role",
     "On the leader: records that a voter or observer lacks."},
    {"squall_quorum_replica_last_fetch_age_seconds", gauge_type, "replica, role",
     "On the leader: time since that replica's last fetch."},
    {"squall_metadata_applied_offset", gauge_type, "", "End offset of the published metadata image.",
     "kafka.server:type=broker-metadata-metrics last-applied-record-offset"},
    {"squall_metadata_lag_records", gauge_type, "",
     "Committed metadata records that this node knows of and has not applied."},
    {"squall_metadata_age_seconds", gauge_type, "",
     "Time since this node last knew that it had the quorum's committed offset.",
     "kafka.server:type=broker-metadata-metrics last-applied-record-lag-ms"},
};

constexpr MetricFamily replication_families[] = {
    {"squall_broker_partitions", gauge_type, "", "Replicas on this broker.",
     "kafka.server:type=ReplicaManager,name=PartitionCount"},
    {"squall_broker_leader_partitions", gauge_type, "", "Partitions that it leads.",
     "kafka.server:type=ReplicaManager,name=LeaderCount"},
    {"squall_broker_preferred_leader_partitions", gauge_type, "", "Partitions whose first replica it is."},
    {"squall_broker_under_replicated_partitions", gauge_type, "",
     "Led partitions whose ISR is smaller than their replication factor.",
     "kafka.server:type=ReplicaManager,name=UnderReplicatedPartitions"},
    {"squall_broker_under_min_isr_partitions", gauge_type, "",
     "Led partitions whose ISR is smaller than min.insync.replicas.",
     "kafka.server:type=ReplicaManager,name=UnderMinIsrPartitionCount"},
    {"squall_broker_at_min_isr_partitions", gauge_type, "", "Led partitions whose ISR has exactly that size.",
     "kafka.server:type=ReplicaManager,name=AtMinIsrPartitionCount"},
    {"squall_broker_offline_replicas", gauge_type, "", "Replicas in a failed directory, or with a corrupt log.",
     "kafka.server:type=ReplicaManager,name=OfflineReplicaCount"},
    {"squall_broker_unopened_logs", gauge_type, "",
     "Logs that the broker has not opened since its start. The other partition metrics omit them.", ""},
    {"squall_broker_log_directory_offline", gauge_type, "dir", "1 if the log directory has failed, otherwise 0.",
     "kafka.log:type=LogManager,name=LogDirectoryOffline"},
    {"squall_broker_isr_shrinks_total", counter_type, "", "Changes that made the ISR of a led partition smaller.",
     "kafka.server:type=ReplicaManager,name=IsrShrinksPerSec"},
    {"squall_broker_isr_expands_total", counter_type, "", "Changes that made it larger.",
     "kafka.server:type=ReplicaManager,name=IsrExpandsPerSec"},
    {"squall_broker_leader_elections_total", counter_type, "", "Leader epochs that this broker has begun.",
     "kafka.controller:type=ControllerStats,name=LeaderElectionRateAndTimeMs"},
    {"squall_broker_unclean_leader_elections_total", counter_type, "", "Those that began outside the ISR.",
     "kafka.controller:type=ControllerStats,name=UncleanLeaderElectionsPerSec"},
    {"squall_follower_isr_shrinks_total", counter_type, "follower", "On the leader: times that this follower left an ISR."},
    {"squall_follower_out_of_sync_partitions", gauge_type, "follower",
     "On the leader: partitions in whose ISR this follower is missing."},
    {"squall_follower_lag_records", gauge_type, "follower",
     "On the leader: records that this follower lacks, over all partitions.",
     "kafka.server:type=ReplicaFetcherManager,name=MaxLag"},
    {"squall_broker_replication_received_bytes_total", counter_type, "", "Record bytes fetched from leaders.",
     "kafka.server:type=BrokerTopicMetrics,name=ReplicationBytesInPerSec"},
    {"squall_broker_replication_sent_bytes_total", counter_type, "", "Record bytes sent to followers.",
     "kafka.server:type=BrokerTopicMetrics,name=ReplicationBytesOutPerSec"},
    {"squall_broker_reassignment_received_bytes_total", counter_type, "",
     "The part fetched for replicas that a reassignment adds, until they are in sync.",
     "kafka.server:type=BrokerTopicMetrics,name=ReassignmentBytesInPerSec"},
    {"squall_broker_reassignment_sent_bytes_total", counter_type, "", "The part sent to such replicas.",
     "kafka.server:type=BrokerTopicMetrics,name=ReassignmentBytesOutPerSec"},
};

constexpr MetricFamily topic_families[] = {
    {"squall_broker_produced_bytes_total", counter_type, "", "Record bytes in Produce requests, including rejected appends.",
     "kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec"},
    {"squall_broker_produced_batches_total", counter_type, "", "Batches in them."},
    {"squall_broker_append_groups_total", counter_type, "",
     "Groups of produced batches that were appended to a partition together. A group needs at most one sync."},
    {"squall_broker_fetched_bytes_total", counter_type, "", "Record bytes sent to consumers and followers."},
    {"squall_topic_produced_bytes_total", counter_type, "topic", "Record bytes that producers have appended.",
     "kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*"},
    {"squall_topic_produced_records_total", counter_type, "topic", "Records that producers have appended.",
     "kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec,topic=*"},
    {"squall_topic_fetched_bytes_total", counter_type, "topic", "Record bytes sent to consumers.",
     "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec,topic=*"},
    {"squall_topic_reassignment_sent_bytes_total", counter_type, "topic",
     "Record bytes sent to replicas that a reassignment adds."},
    {"squall_topic_size_bytes", gauge_type, "topic", "Size of the topic's replicas on this broker."},
    {"squall_topic_partitions", gauge_type, "topic", "Partitions of the topic in the cluster."},
    {"squall_topic_replication_factor", gauge_type, "topic",
     "Replicas of its first partition, without those that are being added."},
    {"squall_topic_setting", gauge_type, "topic, name",
     "Effective min.insync.replicas, unclean.leader.election.enable, retention.ms, retention.bytes, segment.bytes, "
     "segment.ms, flush.messages, flush.ms (-1: unlimited), and cleanup.policy.compact (0, 1)."},
};

constexpr MetricFamily partition_families[] = {
    {"squall_partition_leader", gauge_type, "topic, partition",
     "Node id of the leader as this replica knows it; -1 if there is none."},
    {"squall_partition_size_bytes", gauge_type, "topic, partition", "Size of this replica.", "kafka.log:type=Log,name=Size"},
    {"squall_partition_log_end_offset", gauge_type, "topic, partition", "End of this replica's log.",
     "kafka.log:type=Log,name=LogEndOffset"},
    {"squall_partition_info", gauge_type, "topic, partition, replicas",
     "Always 1. Replicas are node ids with commas, preferred leader first. This and the following families are exported by "
     "the leader only.", "kafka.cluster:type=Partition,name=ReplicasCount"},
    {"squall_partition_in_sync_replicas", gauge_type, "topic, partition", "Size of the ISR.",
     "kafka.cluster:type=Partition,name=InSyncReplicasCount"},
    {"squall_partition_log_start_offset", gauge_type, "topic, partition", "First offset of the log.",
     "kafka.log:type=Log,name=LogStartOffset"},
    {"squall_partition_high_watermark", gauge_type, "topic, partition", "End of the committed records."},
    {"squall_partition_produced_bytes_total", counter_type, "topic, partition",
     "Record bytes that producers have appended on this broker."},
    {"squall_partition_fetched_bytes_total", counter_type, "topic, partition",
     "Record bytes sent to consumers; also on a follower that has sent some."},
    {"squall_partition_follower_lag_records", gauge_type, "topic, partition, follower",
     "Records that a follower lacks. Only for followers outside the ISR.",
     "kafka.server:type=FetcherLagMetrics,name=ConsumerLag"},
    {"squall_partition_adding_replicas", gauge_type, "topic, partition",
     "Replicas that a reassignment adds. Only during one."},
    {"squall_partition_last_stable_offset_lag_records", gauge_type, "topic, partition",
     "Committed records that read_committed consumers cannot read yet. Only while a transaction is open.",
     "kafka.cluster:type=Partition,name=LastStableOffsetLag"},
    {"squall_partition_open_transaction_age_seconds", gauge_type, "topic, partition",
     "Age of the oldest open transaction. Only while there is one.",
     "kafka.server:type=ReplicaManager,name=PartitionsWithLateTransactionsCount"},
};

constexpr MetricFamily mirror_families[] = {
    {"squall_mirror_partition_lag", gauge_type, "link, topic, partition",
     "Offsets between the source's high watermark at the last fetch and the mirror's. Exported by the leader while it mirrors."},
    {"squall_mirror_partition_last_fetch_age_seconds", gauge_type, "link, topic, partition",
     "Time since the last successful fetch from the source. While it grows, the lag is out of date. Waiting for followers does not count."},
    {"squall_mirror_bytes_total", counter_type, "link", "Record bytes copied from the source."},
    {"squall_mirror_fetch_errors_total", counter_type, "link", "Failed attempts to copy from the source. The event mirror-fetch-failed has the reason."},
};

constexpr MetricFamily quota_families[] = {
    {"squall_quota_throttled_requests_total", counter_type, "quota", "Responses that told a client to wait, by quota key."},
    {"squall_quota_throttle_seconds_total", counter_type, "quota", "The time that they told it to wait.",
     "kafka.server:type=Produce|Fetch|Request|ControllerMutation throttle-time"},
    {"squall_quota_client_throttle_seconds_total", counter_type, "quota, user, client",
     "The same for up to 200 recently throttled clients. A label is empty if the quota does not distinguish it."},
    {"squall_quota_delayed_accepts_total", counter_type, "",
     "Times that a listener waited for max.connection.creation.rate or its own max.connections."},
    {"squall_quota_rejected_connections_total", counter_type, "",
     "Connections closed because their address was over its connection_creation_rate."},
};

constexpr MetricFamily sasl_families[] = {
    {"squall_broker_sasl_logins_total", counter_type, "listener, mechanism, result",
     "Logins. The result is authenticated, reauthenticated or failed. Only SASL listeners have series.",
     "kafka.server:type=socket-server-metrics successful-authentication-total"},
    {"squall_broker_sasl_expired_sessions_total", counter_type, "listener",
     "Connections closed because they sent a request after their session had ended.",
     "kafka.server:type=socket-server-metrics expired-connections-killed-count"},
    {"squall_broker_sasl_unauthenticated_connections", gauge_type, "listener", "Open connections that have not logged in yet."},
    {"squall_broker_jwks_keys", gauge_type, "listener", "Keys that may sign OAUTHBEARER tokens."},
    {"squall_broker_jwks_loads_total", counter_type, "listener, result", "Attempts to read those keys: loaded or failed."},
};

constexpr MetricFamily tls_families[] = {
    {"squall_tls_handshakes_total", counter_type, "listener, side",
     "Completed handshakes. The side is server, or client for connections to other nodes. Only TLS listeners have series.",
     "kafka.server:type=socket-server-metrics successful-authentication-total"},
    {"squall_tls_handshake_failures_total", counter_type, "listener, side, reason", "Failed handshakes.",
     "kafka.server:type=socket-server-metrics failed-authentication-total"},
    {"squall_tls_certificate_expiry_time_seconds", gauge_type, "listener",
     "Earliest expiry in the listener's certificate chain, in Unix time."},
    {"squall_tls_reloads_total", counter_type, "listener", "Times that new stores were put into use."},
    {"squall_tls_reload_failing", gauge_type, "listener", "1 while the configured stores are invalid and older ones are in use."},
    {"squall_tls_kernel_connections_total", counter_type, "listener", "Accepted connections whose responses the kernel encrypts."},
};

constexpr MetricFamily client_families[] = {
    {"squall_client_connections", gauge_type, "client", "Open connections whose last request had this client.id."},
    {"squall_client_connections_total", counter_type, "client", "Connections that it has used."},
    {"squall_client_requests_total", counter_type, "client, api", "Its requests."},
    {"squall_client_errors_total", counter_type, "client, error", "Error codes in responses to it."},
    {"squall_client_local_seconds_total", counter_type, "client", "Time of its requests in the local phase.",
     "kafka.server:type=Request,client-id=* request-time"},
    {"squall_client_request_seconds_total", counter_type, "client",
     "Time of its requests until the send phase, so without the network."},
    {"squall_client_duplicate_batches_total", counter_type, "client", "Batches that it sent again after they were appended."},
    {"squall_client_cold_read_bytes_total", counter_type, "client",
     "Bytes that its requests read from disk because they missed the page cache."},
    {"squall_client_produced_bytes_total", counter_type, "client, topic", "Record bytes that it has appended.",
     "kafka.server:type=Produce,client-id=* byte-rate"},
    {"squall_client_produced_records_total", counter_type, "client, topic", "Records that it has appended."},
    {"squall_client_produced_batches_total", counter_type, "client, topic", "Batches that it has appended."},
    {"squall_client_acks", gauge_type, "client, topic", "The acks of its last append: 0, 1, or -1 for all."},
    {"squall_client_fetched_bytes_total", counter_type, "client, topic", "Record bytes sent to it as a consumer.",
     "kafka.server:type=Fetch,client-id=* byte-rate"},
};

constexpr MetricFamily group_families[] = {
    {"squall_broker_groups", gauge_type, "state", "Groups that this broker coordinates, by Kafka's name of their state.",
     "kafka.server:type=group-coordinator-metrics group-count"},
    {"squall_broker_group_rebalances_total", counter_type, "", "Rebalances that have begun in them.",
     "kafka.server:type=group-coordinator-metrics group-completed-rebalance-count, consumer-group-rebalance-count"},
    {"squall_group_info", gauge_type, "group, protocol, state", "Always 1. The protocol is classic, consumer, share or streams."},
    {"squall_group_members", gauge_type, "group", "Members of the group."},
    {"squall_group_client_members", gauge_type, "group, client", "Members with this client.id."},
    {"squall_group_rebalances_total", counter_type, "group",
     "Rebalances that have begun since this broker loaded the group."},
    {"squall_group_offset_rewinds_total", counter_type, "group", "Commits that lowered the offset of a partition."},
    {"squall_group_rewound_records_total", counter_type, "group", "Records by which they lowered it."},
    {"squall_group_committed_offset", gauge_type, "group, topic, partition", "The committed offset."},
    {"squall_group_lag_records", gauge_type, "group, topic, partition", "High watermark minus committed offset.",
     "kafka.consumer:type=consumer-fetch-manager-metrics records-lag"},
    {"squall_group_lag_seconds", gauge_type, "group, topic, partition",
     "Estimated time since the first unconsumed record was committed."},
};

constexpr MetricFamily link_families[] = {
    {"squall_link_state", gauge_type, "link, state", "Always 1, on the link's coordinator: active, paused, draining or stopped."},
    {"squall_link_healthy", gauge_type, "link", "1 if the coordinator's last pass succeeded. Absent while the link is idle."},
    {"squall_mirror_topic_state", gauge_type, "link, topic, state", "Always 1, on the link's coordinator."},
    {"squall_mirror_warnings", gauge_type, "link, topic, kind", "The recorded warnings that `link list` shows for a mirror, such as gap or stale."},
    {"squall_link_mirror_lag", gauge_type, "link, topic",
     "The source's high watermarks minus the mirror's, over all partitions, when the coordinator last read both."},
};

constexpr MetricFamily transaction_families[] = {
    {"squall_broker_transactional_ids", gauge_type, "", "Transactional ids that this broker coordinates."},
    {"squall_broker_transactions_open", gauge_type, "", "Their transactions that are ongoing or wait for markers."},
    {"squall_transaction_open_age_seconds", gauge_type, "transactional_id",
     "Age of the 20 oldest of those, if it is 10 s or more."},
    {"squall_broker_transactions_committed_total", counter_type, "", "Transactions committed."},
    {"squall_broker_transactions_aborted_total", counter_type, "", "Transactions aborted."},
    {"squall_broker_transactions_timed_out_total", counter_type, "", "Transactions aborted by their timeout."},
    {"squall_broker_transactions_fenced_total", counter_type, "", "Transactions aborted by a newer producer."},
    {"squall_broker_transaction_markers_pending", gauge_type, "", "Markers that the coordinator has yet to get written.",
     "kafka.coordinator.transaction:type=TransactionMarkerChannelManager,name=UnknownDestinationQueueSize"},
    {"squall_broker_transaction_marker_retries_total", counter_type, "", "Markers that it sent again."},
    {"squall_broker_transaction_markers_written_total", counter_type, "",
     "Markers written to partitions that this broker leads."},
    {"squall_broker_transaction_marker_write_failures_total", counter_type, "", "Marker writes that failed."},
    {"squall_broker_transaction_verifications_total", counter_type, "", "Writes that were verified with the coordinator."},
    {"squall_broker_transaction_verification_failures_total", counter_type, "", "Verifications that failed.",
     "kafka.server:type=AddPartitionsToTxnManager,name=VerificationFailureRate"},
    {"squall_broker_transaction_verification_seconds_total", counter_type, "", "Time spent waiting for verifications.",
     "kafka.server:type=AddPartitionsToTxnManager,name=VerificationTimeMs"},
};

constexpr MetricFamily tiered_upload_families[] = {
    {"squall_partition_remote_copy_lag_bytes", gauge_type, "topic, partition",
     "Bytes of closed segments that are due for upload and not yet recorded. Only the leader of a tiered partition exports it.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteCopyLagBytes"},
    {"squall_partition_remote_copy_lag_segments", gauge_type, "topic, partition", "The number of those segments.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteCopyLagSegments"},
    {"squall_partition_remote_size_bytes", gauge_type, "topic, partition", "Size of the partition's remote segments.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteLogSizeBytes"},
    {"squall_partition_remote_segments", gauge_type, "topic, partition", "The number of those segments.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteLogMetadataCount"},
    {"squall_partition_remote_delete_lag_segments", gauge_type, "topic, partition",
     "Remote segments whose deletion has started and not finished.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteDeleteLagSegments"},
    {"squall_partition_local_log_start_offset", gauge_type, "topic, partition", "The first offset on the leader's disk."},
    {"squall_broker_remote_copy_bytes_total", counter_type, "", "Bytes of the segments that were uploaded and recorded.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteCopyBytesPerSec"},
    {"squall_broker_remote_copy_segments_total", counter_type, "", "The number of those segments.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteCopyRequestsPerSec"},
    {"squall_broker_remote_copy_errors_total", counter_type, "", "Failed attempts to upload.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteCopyErrorsPerSec"},
    {"squall_broker_remote_copy_throttled_total", counter_type, "", "Steps of uploads that the copy quota delayed.",
     "kafka.server:type=RemoteLogManager remote-copy-throttle-time-avg"},
    {"squall_broker_remote_delete_segments_total", counter_type, "", "Remote segments deleted, including aborted uploads.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteDeleteRequestsPerSec"},
    {"squall_broker_remote_delete_errors_total", counter_type, "", "Failed attempts to expire, delete or list remote segments.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteDeleteErrorsPerSec"},
    {"squall_broker_remote_orphans_deleted_total", counter_type, "", "Objects deleted because they belonged to no segment."},
    {"squall_broker_remote_scrubbed_bytes_total", counter_type, "", "Bytes of remote segments that were read and found intact."},
    {"squall_broker_remote_damaged_segments", gauge_type, "",
     "Remote segments of the partitions led here that have a missing or corrupt object, and no replacement."},
    {"squall_broker_remote_awaiting_partitions", gauge_type, "",
     "Partitions that are offline until this broker knows whether the object store has later records."},
    {"squall_broker_remote_segments_adopted_total", counter_type, "",
     "Segments recorded again from their objects, because `__remote_log_metadata` had lost them."},
    {"squall_broker_remote_credential_refreshes_total", counter_type, "", "Successful requests for an IAM role's credentials."},
    {"squall_broker_remote_credential_errors_total", counter_type, "", "Failed refreshes of an IAM role's credentials."},
    {"squall_broker_remote_credential_expiry_timestamp_seconds", gauge_type, "",
     "Expiry of the IAM role's latest credentials. Absent until there are some."},
};

constexpr MetricFamily maintenance_families[] = {
    {"squall_broker_cleaner_passes_total", counter_type, "", "Compaction passes completed."},
    {"squall_broker_cleaner_failures_total", counter_type, "", "Compaction passes that failed."},
    {"squall_broker_cleaner_busy_seconds_total", counter_type, "", "Time spent compacting.",
     "kafka.log:type=LogCleaner,name=max-clean-time-secs"},
    {"squall_broker_cleaner_bytes_read_total", counter_type, "", "Bytes read by the cleaner."},
    {"squall_broker_cleaner_bytes_written_total", counter_type, "", "Bytes written by the cleaner."},
    {"squall_broker_cleaner_records_removed_total", counter_type, "", "Records removed by compaction."},
    {"squall_broker_cleaner_map_bytes", gauge_type, "", "Memory of the cleaner's offset maps.",
     "kafka.log:type=LogCleaner,name=max-buffer-utilization-percent"},
    {"squall_broker_cleaner_held_records", gauge_type, "replica",
     "Expired tombstones and transaction markers that stay until that broker has compacted past them."},
    {"squall_broker_cleaner_uncleanable_partitions", gauge_type, "", "Partitions whose last compaction failed.",
     "kafka.log:type=LogCleanerManager,name=uncleanable-partitions-count"},
    {"squall_broker_remote_fetch_requests_total", counter_type, "", "Reads of one partition that returned records from remote storage.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteFetchRequestsPerSec"},
    {"squall_broker_remote_fetch_bytes_total", counter_type, "", "Record bytes of those reads.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteFetchBytesPerSec"},
    {"squall_broker_remote_fetch_errors_total", counter_type, "", "Remote reads, searches and restores that the store or the remote metadata failed.",
     "kafka.server:type=BrokerTopicMetrics,name=RemoteFetchErrorsPerSec"},
    {"squall_broker_remote_fetch_throttled_total", counter_type, "", "Remote reads that returned nothing because of the remote fetch quota."},
    {"squall_broker_remote_downloads_total", counter_type, "", "Downloads of blocks, indexes and end states, including read-ahead."},
    {"squall_broker_remote_downloaded_bytes_total", counter_type, "", "Bytes of those downloads. Far more than the fetched bytes means that the cache is too small."},
    {"squall_broker_remote_cache_bytes", gauge_type, "", "Blocks and indexes in the remote read cache, including downloads in flight."},
    {"squall_broker_remote_cache_waits_total", counter_type, "", "Failed attempts to start a download that a reader needs, because the remote read cache had no room."},
    {"squall_broker_remote_restores_total", counter_type, "", "Followers that restarted from the state of a remote segment.",
     "kafka.server:type=BrokerTopicMetrics,name=BuildRemoteLogAuxStateRequestsPerSec"},
    {"squall_broker_remote_restore_errors_total", counter_type, "", "Failed attempts to do so.",
     "kafka.server:type=BrokerTopicMetrics,name=BuildRemoteLogAuxStateErrorsPerSec"},
    {"squall_broker_scrub_bytes_total", counter_type, "", "Bytes read by the scrubber."},
    {"squall_broker_scrub_passes_total", counter_type, "", "Complete passes of the scrubber."},
    {"squall_broker_scrub_findings_total", counter_type, "", "Corrupt ranges found."},
    {"squall_broker_scrub_repairs_total", counter_type, "", "Completed repairs."},
    {"squall_broker_log_refills_total", counter_type, "", "Repairs that copied a whole log."},
    {"squall_broker_scrub_unrepaired", gauge_type, "", "Damaged replicas whose last repair attempt failed."},
    {"squall_broker_damaged_replicas", gauge_type, "", "Replicas with a damaged or missing range."},
    {"squall_broker_damaged_leaders", gauge_type, "", "Partitions that are offline because their leader here is damaged."},
    {"squall_broker_accepted_losses_total", counter_type, "", "Ranges of records that were given up."},
    {"squall_broker_log_moves_in_progress", gauge_type, "", "Replicas that are moving between log directories."},
    {"squall_broker_log_moves_completed_total", counter_type, "", "Such moves completed."},
    {"squall_broker_log_moves_failed_total", counter_type, "", "Such moves that failed."},
    {"squall_broker_log_move_bytes_total", counter_type, "", "Bytes that they have copied."},
};

constexpr MetricFamily share_families[] = {
    {"squall_share_sessions", gauge_type, "", "Share sessions on this broker.", "kafka.server:type=ShareSessionCache,name=ShareSessionsCount"},
    {"squall_share_start_offset", gauge_type, "group, topic, partition",
     "The group's oldest unfinished offset. The partition's leader exports this and the next two while a member fetches it."},
    {"squall_share_lag_records", gauge_type, "group, topic, partition", "Offsets below the high watermark that the group has not finished."},
    {"squall_share_locked_records", gauge_type, "group, topic, partition", "Records that members hold.",
     "kafka.server:type=SharePartitionMetrics,name=InFlightMessageCount"},
    {"squall_share_delivered_records_total", counter_type, "", "Records that members have acquired."},
    {"squall_share_redelivered_records_total", counter_type, "", "Those of them that had been delivered before."},
    {"squall_share_accepted_records_total", counter_type, "", "Records that members have accepted.",
     "kafka.server:type=ShareGroupMetrics,name=RecordAcknowledgementsPerSec"},
    {"squall_share_released_records_total", counter_type, "", "Records that members have released."},
    {"squall_share_rejected_records_total", counter_type, "", "Records that members have rejected."},
    {"squall_share_expired_locks_total", counter_type, "", "Records whose lock has expired.",
     "kafka.server:type=SharePartitionMetrics,name=AcquisitionLockTimeoutPerSec"},
    {"squall_share_dead_letters_total", counter_type, "", "Records that were written to a dead-letter topic."},
    {"squall_share_dropped_records_total", counter_type, "",
     "Records that were given up without a dead letter: at the delivery limit, or because the dead-letter topic was unusable."},
    {"squall_share_state_failures_total", counter_type, "", "Reads and writes of a share partition's state that have failed."},
};

constexpr MetricFamily zookeeper_families[] = {
    {"squall_zookeeper_leader", gauge_type, "", "Id of the ensemble's leader; -1 during an election."},
    {"squall_zookeeper_is_leader", gauge_type, "", "1 on the leader."},
    {"squall_zookeeper_epoch", gauge_type, "", "The leader's epoch."},
    {"squall_zookeeper_leader_changes_total", counter_type, "", "Times that this server began to serve under a leader."},
    {"squall_zookeeper_transactions_total", counter_type, "", "Transactions applied."},
    {"squall_zookeeper_sessions", gauge_type, "", "Sessions in the ensemble."},
    {"squall_zookeeper_expired_sessions_total", counter_type, "", "Sessions that this server has expired as the leader."},
    {"squall_zookeeper_connections", gauge_type, "", "Client connections to this server."},
    {"squall_zookeeper_znodes", gauge_type, "", "Number of znodes."},
};

// clang-format on

constexpr MetricSection metric_sections[] = {
    {"Node", MetricScope::all_nodes, node_families},
    {"Requests", MetricScope::kafka_nodes, request_families},
    {"Peers", MetricScope::kafka_nodes, peer_families},
    {"Controller", MetricScope::kafka_nodes, controller_families},
    {"Metadata quorum", MetricScope::quorum_members, quorum_families},
    {"Replication", MetricScope::brokers, replication_families},
    {"Topics", MetricScope::brokers, topic_families},
    {"Partitions", MetricScope::brokers, partition_families},
    {"Clients", MetricScope::brokers, client_families},
    {"TLS", MetricScope::kafka_nodes, tls_families},
    {"SASL", MetricScope::kafka_nodes, sasl_families},
    {"Quotas", MetricScope::kafka_nodes, quota_families},
    {"Consumer groups", MetricScope::brokers, group_families},
    {"Share groups", MetricScope::brokers, share_families},
    {"Transactions", MetricScope::brokers, transaction_families},
    {"Cluster links", MetricScope::brokers, link_families},
    {"Mirror partitions", MetricScope::brokers, mirror_families},
    {"Log maintenance", MetricScope::brokers, maintenance_families},
    {"Tiered storage: uploads", MetricScope::brokers, tiered_upload_families},
    {"ZooKeeper server", MetricScope::zookeeper_servers, zookeeper_families},
};

std::string_view exporters_of(MetricScope scope) {
  switch (scope) {
    case MetricScope::all_nodes: return "all nodes";
    case MetricScope::kafka_nodes: return "brokers and controllers";
    case MetricScope::brokers: return "brokers";
    case MetricScope::quorum_members: return "brokers and controllers in KRaft mode";
    case MetricScope::zookeeper_servers: return "ZooKeeper servers";
  }
  return {};
}

}  // namespace

std::string_view to_string(MetricType type) {
  return type == MetricType::counter ? "counter" : type == MetricType::gauge ? "gauge" : "histogram";
}

std::span<const MetricSection> metric_catalogue() { return metric_sections; }

std::string metric_reference_tables() {
  const auto code = [](std::string_view text) { return text.empty() ? std::string{} : fmt::format("`{}`", text); };
  std::string out;
  for (const MetricSection& section : metric_sections) {
    out += fmt::format("\n### {}\n\nExported by {}.\n\n", section.title, exporters_of(section.scope));
    out += "| Name | Type | Labels | Meaning | Closest Kafka MBean |\n| --- | --- | --- | --- | --- |\n";
    for (const MetricFamily& family : section.families) {
      out += fmt::format("| `{}` | {} | {} | {} | {} |\n", family.name, to_string(family.type), family.labels, family.help,
                         code(family.jmx));
    }
  }
  return out;
}

}  // namespace squall::broker
