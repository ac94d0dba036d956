# Prometheus alert rules for one Squall cluster, which the job "squall" scrapes every 15 s or more often.
# docs/reference/monitoring.md describes them. `squall doctor` looks for the cause behind an alert.
groups:
  - name: squall-availability
    rules:
      - alert: SquallNodeDown
        expr: up{job="squall"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
          description: Check whether the process runs, and whether it is paused or unreachable.
      - alert: SquallBrokerFenced
        expr: max by (broker) (squall_controller_broker_fenced) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} is fenced."
          description: The controller gets no heartbeats from it. If it is running, check its connection to the controllers.
      - alert: SquallNoActiveController
        expr: sum(squall_controller_active) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no active controller.
          description: Leaders cannot fail over. Restore a majority of the quorum, or of the ZooKeeper ensemble.
      - alert: SquallMultipleActiveControllers
        expr: sum(squall_controller_active) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes claim to be the active controller."
          description: Check for a network partition, and that the job scrapes only one cluster.
      - alert: SquallOfflinePartitions
        expr: max(squall_controller_offline_partitions) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader."
          description: They cannot be read or written. Start a broker that was in their ISR, or look for log-damaged in its log.
      - alert: SquallUnderMinIsr
        expr: squall_broker_under_min_isr_partitions > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} are below min.insync.replicas."
          description: Writes with acks=all fail. Restore the missing followers.
      - alert: SquallRestartLoop
        expr: changes(squall_node_start_time_seconds[15m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting."
          description: The end of its log has the reason. Check for out-of-memory kills and failing liveness probes.
      - alert: SquallPeerUnreachable
        expr: max by (peer) (squall_peer_unanswered_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} does not respond to other nodes."
          description: If it is running, check firewalls, DNS and certificates.
      - alert: SquallWritesStopped
        expr: |
          sum by (topic) (rate(squall_topic_produced_records_total[2m])) == 0
          and min_over_time(sum by (topic) (rate(squall_topic_produced_records_total[2m]))[1h:1m] offset 10m) > 1
          and sum by (topic) (squall_topic_produced_records_total offset 1h)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The steady writes to {{ $labels.topic }} have stopped."
          description: Unless its producers were stopped on purpose, check their logs. This alert ends after ten minutes, even if writes do not resume.
      - alert: SquallTopicDeleted
        expr: |
          sum by (topic) (rate(squall_topic_produced_records_total[2m] offset 5m)) > 1
          unless on (topic) squall_topic_partitions
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.topic }} has disappeared while it was in use."
          description: Find out who deleted it, or start the brokers that hold its replicas.
      - alert: SquallRequestErrors
        expr: |
          sum by (instance, api) (rate(squall_broker_request_errors_total{api=~"Fetch.*|OffsetCommit|ListOffsets|InitProducerId|EndTxn"}[2m]))
          / sum by (instance, api) (rate(squall_broker_requests_total[2m])) > 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} returns errors to many {{ $labels.api }} requests."
          description: squall_client_errors_total has the clients and the error codes.

  - name: squall-replication
    rules:
      - alert: SquallFollowerOutOfSync
        expr: sum by (follower) (squall_follower_out_of_sync_partitions) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.follower }} is missing from the ISR of {{ $value }} partitions."
          description: These partitions are under-replicated. Check that broker's process, disk and network.
      - alert: SquallIsrChurn
        expr: max by (follower) (changes(squall_follower_isr_shrinks_total[10m])) >= 4
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.follower }} keeps dropping out of the ISR."
          description: Look for pauses, a slow disk or an unstable link on that broker.
      # A broker can be elected before its first scrape, and then the counter shows no increase.
      - alert: SquallUncleanLeaderElection
        expr: |
          increase(squall_broker_unclean_leader_elections_total[10m]) > 0
          or (squall_broker_unclean_leader_elections_total > 0 and time() - squall_node_start_time_seconds < 600)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} became a leader from outside the ISR."
          description: >-
            Acknowledged records may be lost. Disable unclean.leader.election.enable unless that is acceptable.
            If it is disabled, an operator forced the election, or all in-sync replicas had crashed.
            Look for the events loss-possible and records-lost.
      - alert: SquallControllerFlapping
        expr: sum(increase(squall_controller_elections_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: The active controller keeps changing.
          description: Check the controllers for pauses, slow syncs and packet loss.
      - alert: SquallMetadataStale
        expr: squall_metadata_age_seconds > 30
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not been up to date with the metadata log for {{ $value | humanizeDuration }}."
          description: It may act on old leaders. Check its connection to the controllers.
      - alert: SquallRecordsLost
        expr: |
          increase(squall_broker_possible_losses_total[10m]) > 0 or increase(squall_broker_accepted_losses_total[10m]) > 0
          or ((squall_broker_possible_losses_total > 0 or squall_broker_accepted_losses_total > 0) and time() - squall_node_start_time_seconds < 600)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} may have lost committed records."
          description: The events records-lost and loss-possible name the partitions and offsets.
      - alert: SquallReassignmentStuck
        expr: |
          max by (topic, partition) (delta(squall_partition_follower_lag_records[5m])) >= 0
          and on (topic, partition) squall_partition_adding_replicas
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The reassignment of {{ $labels.topic }}/{{ $labels.partition }} does not catch up."
          description: Raise the replication throttle above the write rate, and check that the new replicas run.
      - alert: SquallControllerSlow
        expr: |
          rate(squall_broker_request_seconds_sum{api="BrokerHeartbeat"}[2m])
          / rate(squall_broker_request_seconds_count{api="BrokerHeartbeat"}[2m]) > 0.5
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} for a heartbeat."
          description: Check the controllers' disks and CPU, and look for a flood of metadata changes.
      - alert: SquallZooKeeperSessionExpired
        expr: increase(squall_zookeeper_session_expirations_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost its ZooKeeper session."
          description: Look for pauses of the broker, and check the ensemble and the network to it.

  - name: squall-storage
    rules:
      - alert: SquallLogDirectoryOffline
        expr: squall_broker_log_directory_offline == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} has failed."
          description: Its replicas are offline. Repair or replace the disk, then restart the broker.
      - alert: SquallCorruptData
        expr: squall_broker_scrub_unrepaired > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} corrupt ranges that it could not repair."
          description: Keep the other replicas running, and look for log-damaged events in the broker's log.
      - alert: SquallDiskAlmostFull
        expr: squall_disk_free_bytes / max_over_time(squall_disk_size_bytes[1h]) < 0.1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free."
          description: Add space or move replicas.
      - alert: SquallDiskAlmostOutOfInodes
        expr: squall_disk_free_inodes / squall_disk_inodes < 0.1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} of its inodes free."
          description: Lower the retention, raise segment.bytes or move replicas.
      - alert: SquallDiskFillingUp
        expr: |
          predict_linear(squall_disk_free_bytes[1h], 6 * 3600) < 0
          and squall_disk_free_bytes / squall_disk_size_bytes < 0.4
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} will be full within six hours at the current rate."
          description: Add space or move replicas.
      - alert: SquallDiskSlow
        expr: rate(squall_disk_operation_seconds_sum[1m]) / rate(squall_disk_operation_seconds_count[1m]) > 0.05
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.operation }} in {{ $labels.dir }} on {{ $labels.instance }} takes {{ $value | humanizeDuration }} on average."
          description: Check the device, and move leaders off this broker.
      - alert: SquallDiskStalled
        expr: |
          min_over_time(squall_disk_operations_in_flight[1m]) > 0
          and on (instance, dir) sum by (instance, dir) (rate(squall_disk_operation_seconds_count[1m])) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No disk call in {{ $labels.dir }} on {{ $labels.instance }} has returned for a minute."
          description: Check the device. Stop the broker if its leaders have not moved.
      - alert: SquallCompactionFailing
        expr: squall_broker_cleaner_uncleanable_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compact {{ $value }} partitions."
          description: They grow without limit. The broker's log has the reason.
      - alert: SquallTombstonesHeld
        expr: squall_broker_cleaner_held_records > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps {{ $value }} expired tombstones and markers for broker {{ $labels.replica }}."
          description: Start that broker, check its log cleaner, or reassign its partitions.
      - alert: SquallReplicasDamaged
        expr: squall_broker_damaged_replicas > 0 or increase(squall_broker_scrub_findings_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found corrupt or missing records."
          description: Keep the other replicas running until it has repaired them, and check the disk.
      - alert: SquallReplicasOffline
        expr: squall_broker_offline_replicas > 0 or squall_broker_damaged_leaders > 0 or squall_broker_remote_awaiting_partitions > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot serve {{ $value }} replicas."
          description: Look for the events log-dir-failed, log-damaged and remote-storage-failed in its log.
      - alert: SquallLogMoveFailed
        expr: increase(squall_broker_log_moves_failed_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not move a replica between its log directories."
          description: The event log-move-failed has the reason.

  - name: squall-remote-copies
    rules:
      - alert: SquallUploadsFailing
        expr: increase(squall_broker_remote_copy_errors_total[5m]) > 0 and on (instance) sum by (instance) (squall_partition_remote_copy_lag_bytes) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload segments to object storage."
          description: Its disks fill until it can. The broker's log has the store's error.
      - alert: SquallRemoteReadsFailing
        expr: increase(squall_broker_remote_fetch_errors_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read segments from object storage."
          description: Consumers of old records may stall. The broker's log names the object and the error.
      - alert: SquallMirrorPaused
        expr: max by (link) (squall_mirror_topic_state{state="paused"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} has had a paused mirror for an hour."
          description: A failover would lose all records since the pause. Run squall-broker link resume.
      - alert: SquallMirrorStalled
        expr: max by (link) (squall_mirror_partition_last_fetch_age_seconds) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} has not reached its source for {{ $value | humanizeDuration }}."
          description: A failover would lose the records since then. Run squall-broker link list for the error.
      - alert: SquallMirrorFailed
        expr: max by (link, topic) (squall_mirror_topic_state{state="failed"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Link {{ $labels.link }} has stopped mirroring {{ $labels.topic }}."
          description: Run squall-broker link list for the reason.
      - alert: SquallUploadsLagging
        expr: max by (topic) (squall_partition_remote_copy_lag_segments > 2 and delta(squall_partition_remote_copy_lag_segments[5m]) > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The uploads of {{ $labels.topic }} fall behind."
          description: Check the bandwidth to the store, and remote.log.manager.copy.max.bytes.per.second.
      - alert: SquallObjectStoreErrors
        expr: |
          rate(squall_broker_remote_credential_errors_total[5m]) > rate(squall_broker_remote_credential_refreshes_total[5m])
          or rate(squall_broker_remote_delete_errors_total[5m]) > rate(squall_broker_remote_delete_segments_total[5m])
          or rate(squall_broker_remote_restore_errors_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests of {{ $labels.instance }} to the object store keep failing."
          description: The broker's log has the error. Check the credentials and their permissions.
      - alert: SquallRemoteDataDamaged
        expr: squall_broker_remote_damaged_segments > 0 or increase(squall_broker_remote_segments_adopted_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found remote segments with missing or corrupt objects or metadata."
          description: Look for remote-data-damaged events. Check the bucket's lifecycle rules, and __remote_log_metadata.
      - alert: SquallLinkFailing
        expr: max by (link) (squall_link_healthy) == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} cannot synchronise topics and group offsets."
          description: Run squall-broker link list for the error.
      - alert: SquallMirrorLagging
        expr: sum by (link) (squall_mirror_partition_lag) > 10000 and sum by (link) (delta(squall_mirror_partition_lag[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} falls behind its source."
          description: A failover would lose the difference. Check the bandwidth and the source's quotas.
      - alert: SquallMirrorGap
        expr: |
          sum by (link, topic) (squall_mirror_warnings{kind=~"gap|source_deleted|lost_tail|stale"})
          unless sum by (link, topic) (squall_mirror_warnings{kind=~"gap|source_deleted|lost_tail|stale"})
          <= sum by (link, topic) (max without (instance) (max_over_time(squall_mirror_warnings{kind=~"gap|source_deleted|lost_tail"}[10m] offset 10m)))
        labels: {severity: warning}
        annotations:
          summary: "The mirror {{ $labels.topic }} of link {{ $labels.link }} may lack records of its source."
          description: Run squall-broker link list for the offsets.

  - name: squall-performance
    rules:
      - alert: SquallProduceSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(squall_broker_request_seconds_bucket{api="Produce"}[1m]))) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The p99 produce time on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          description: Compare the request phases. A long remote phase means a slow follower.
      - alert: SquallProduceErrors
        expr: |
          sum by (instance) (rate(squall_broker_request_errors_total{api="Produce"}[1m]))
          / sum by (instance) (rate(squall_broker_requests_total{api="Produce"}[1m])) > 0.05
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} returns errors to many produce requests."
          description: squall_client_errors_total has the clients and the error codes.
      - alert: SquallEventLoopSaturated
        expr: rate(squall_event_loop_busy_seconds_total[1m]) / squall_event_loop_threads > 0.9
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The event loop of {{ $labels.instance }} is {{ $value | humanizePercentage }} busy."
          description: Requests queue. Batch more on the producers, or move leaders to other brokers.
      - alert: SquallEventLoopStalls
        expr: rate(squall_event_loop_stall_seconds_sum[1m]) > 0.1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is stalled {{ $value | humanizePercentage }} of the time."
          description: Look for CPU throttling, swapping or blocked disk writes.
      - alert: SquallNetworkSaturated
        expr: |
          rate(squall_network_sent_bytes_total[1m]) / squall_network_capacity_bytes_per_second > 0.9
          or rate(squall_network_received_bytes_total[1m]) / squall_network_capacity_bytes_per_second > 0.9
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its network capacity."
          description: Throttle reassignments, compress records or add brokers.
      - alert: SquallNetworkSlow
        expr: squall_network_rtt_seconds > 0.1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "TCP round trips of {{ $labels.instance }} take {{ $value | humanizeDuration }}."
          description: Check its link for saturation and packet loss. Raise this limit if most clients are far away.
      - alert: SquallColdReads
        expr: sum by (instance, dir) (rate(squall_disk_operation_seconds_sum{operation="read"}[2m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Reads that miss the page cache keep {{ $labels.dir }} on {{ $labels.instance }} busy."
          description: squall_client_cold_read_bytes_total has the clients. Give them a quota, or add memory.

  - name: squall-consumers
    rules:
      # One record of lag is usually the commit marker at the end of an idle transactional topic.
      - alert: SquallConsumerLagging
        expr: |
          max by (group, topic) (
            squall_group_lag_seconds unless squall_group_lag_records <= 1
            unless squall_group_lag_records / max_over_time(squall_group_lag_records[2m]) < 0.9
          ) > 120
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}."
          description: Check that its consumers run and keep up. Delete the group if it is no longer used.
      - alert: SquallRebalanceStorm
        expr: sum by (group) (increase(squall_group_rebalances_total[5m])) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} keeps rebalancing."
          description: Look for a member that crashes or exceeds max.poll.interval.ms.
      - alert: SquallHangingTransaction
        expr: max by (topic, partition) (squall_partition_open_transaction_age_seconds) > 1200
        labels: {severity: critical}
        annotations:
          summary: "A transaction on {{ $labels.topic }}/{{ $labels.partition }} has been open for {{ $value | humanizeDuration }}."
          description: It blocks read_committed consumers, and has outlived the default transaction.max.timeout.ms. Find and abort it.
      - alert: SquallShareRecordsDropped
        expr: increase(squall_share_dropped_records_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A share group on {{ $labels.instance }} has given up records without a dead letter."
          description: The event share-records-dropped has the group, the offsets and the reason.
      - alert: SquallShareStateFailing
        expr: rate(squall_share_state_failures_total[2m]) > 0.1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read or store the progress of a share group."
          description: Check the leaders and ISRs of __share_group_state, and that brokers have ClusterAction on the cluster.
      - alert: SquallCoordinatorUnavailable
        expr: sum by (instance) (rate(squall_broker_request_errors_total{error=~"COORDINATOR_NOT_AVAILABLE|COORDINATOR_LOAD_IN_PROGRESS"}[2m])) > 0.1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} find no working coordinator."
          description: Check the leaders and ISRs of __consumer_offsets, __transaction_state and __share_group_state.
      - alert: SquallOffsetsRewound
        expr: sum by (group) (increase(squall_group_rewound_records_total[10m])) > 1000
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has moved its offsets back."
          description: It processes records again. Unless that is intended, check auto.offset.reset and recent resets.
      # Kafka Streams deletes what it has committed. An offset that was passed an hour ago is a leftover.
      - alert: SquallUnreadRecordsDeleted
        expr: |
          max by (group, topic) (
            -squall_group_committed_offset{topic!~".*-repartition"}
            + on (topic, partition) group_left max by (topic, partition) (squall_partition_log_start_offset)
            unless squall_group_committed_offset
            < on (topic, partition) group_left max by (topic, partition) (squall_partition_log_start_offset offset 1h) - 1
          ) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} were deleted before group {{ $labels.group }} read them."
          description: Raise the retention or speed up the group. Delete the group if it is no longer used.

  - name: squall-clients
    rules:
      - alert: SquallRecordsRejected
        expr: sum by (client, error) (rate(squall_client_errors_total{error=~"MESSAGE_TOO_LARGE|RECORD_LIST_TOO_LARGE|INVALID_RECORD|INVALID_TIMESTAMP|CORRUPT_MESSAGE"}[2m])) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Records of client {{ $labels.client }} keep getting {{ $labels.error }}."
          description: Compare them with the topic's limits. For timestamps, check the clocks of the client and the brokers.
      - alert: SquallUnknownTopic
        expr: sum by (client) (rate(squall_client_errors_total{error=~"UNKNOWN_TOPIC_OR_PARTITION|UNKNOWN_TOPIC_ID"}[2m])) > 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Client {{ $labels.client }} keeps requesting a topic that does not exist."
          description: The client's log names the topic. Create it, or correct the name.
      - alert: SquallRetryStorm
        expr: sum by (client) (rate(squall_client_duplicate_batches_total[2m])) / sum by (client) (rate(squall_client_requests_total{api="Produce"}[2m])) > 0.1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Client {{ $labels.client }} keeps sending batches that were already written."
          description: Raise its request.timeout.ms, and check what delays or drops the responses.
      - alert: SquallTransactionsAborting
        expr: |
          rate(squall_broker_transactions_aborted_total[2m]) > rate(squall_broker_transactions_committed_total[2m])
          or rate(squall_broker_transactions_fenced_total[2m]) + rate(squall_broker_transactions_timed_out_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Transactions on {{ $labels.instance }} keep being aborted."
          description: Check transaction.timeout.ms, and look for producers that crash or share a transactional.id.
      - alert: SquallTransactionsFailing
        expr: |
          rate(squall_broker_transaction_marker_write_failures_total[2m]) > 0.5 or rate(squall_broker_transaction_marker_retries_total[2m]) > 0.5
          or rate(squall_broker_transaction_verification_failures_total[2m]) / rate(squall_broker_transaction_verifications_total[2m]) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Transaction markers or verifications keep failing on {{ $labels.instance }}."
          description: Check the leaders and ISRs of the written partitions and of __transaction_state.
      - alert: SquallProducerIdLeak
        expr: sum by (client) (rate(squall_client_requests_total{api="InitProducerId"}[2m])) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Client {{ $labels.client }} creates {{ $value | humanize }} producers per second."
          description: Their state fills the memory of the brokers. Reuse one producer.
      - alert: SquallConnectionStorm
        expr: rate(squall_broker_accepted_connections_total[2m]) > 50
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} accepts {{ $value | humanize }} connections per second."
          description: squall_client_connections_total has the clients. Make them reuse their connections.

  - name: squall-security
    rules:
      - alert: SquallCertificateExpiring
        expr: squall_tls_certificate_expiry_time_seconds - time() < 604800 > 0 and changes(squall_tls_certificate_expiry_time_seconds[7d]) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: Renew it and overwrite the key store, which the node reloads.
      - alert: SquallCertificateExpired
        expr: squall_tls_certificate_expiry_time_seconds - time() <= 0
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} has expired."
          description: New connections fail. Renew it, and restart nothing until then.
      - alert: SquallKeyReloadFailing
        expr: |
          squall_tls_reload_failing == 1
          or sum without (result) (increase(squall_broker_jwks_loads_total{result="failed"}[2h])) > 0
          unless sum without (result) (increase(squall_broker_jwks_loads_total{result="loaded"}[2h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load new keys for {{ $labels.listener }}."
          description: The old ones stay in use. The event tls-reload-failed or jwks-refresh-failed has the reason.
      - alert: SquallTlsHandshakesFailing
        expr: sum by (instance, listener) (rate(squall_tls_handshake_failures_total{reason!~"closed|timed-out|not-tls|protocol|too-large"}[2m])) > 0.08
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "TLS handshakes keep failing on {{ $labels.listener }} of {{ $labels.instance }}."
          description: The event tls-handshake-failed names the peer and the reason.
      - alert: SquallLoginsFailing
        expr: |
          sum by (instance, listener) (rate(squall_broker_sasl_logins_total{result="failed"}[2m])) > 0.08
          or sum by (instance, listener) (rate(squall_broker_sasl_expired_sessions_total[2m])) > 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Clients keep failing to authenticate on {{ $labels.listener }} of {{ $labels.instance }}."
          description: The event authentication-failed names the peer. Look for a rotated password or an expired token.
      - alert: SquallRequestsDenied
        expr: sum by (instance) (rate(squall_broker_request_errors_total{error=~".*_AUTHORIZATION_FAILED"}[2m])) > 0.08
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "ACLs keep denying requests on {{ $labels.instance }}."
          description: The event authorization-denied names the principal, operation and resource.

  - name: squall-limits
    rules:
      - alert: SquallClientThrottled
        expr: max by (quota, user, client) (rate(squall_quota_client_throttle_seconds_total[2m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The quota {{ $labels.quota }} throttles user '{{ $labels.user }}', client '{{ $labels.client }}'."
          description: If this load is legitimate, raise the quota.
      - alert: SquallConnectionsRejected
        expr: |
          rate(squall_quota_rejected_connections_total[2m]) > 0.2 or rate(squall_quota_delayed_accepts_total[2m]) > 0.2
          or rate(squall_broker_rejected_requests_total[2m]) > 0.5
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps closing or delaying connections."
          description: Check the limits on connections and their rate, and the request-rejected events.
      - alert: SquallDescriptorsExhausted
        expr: rate(squall_accept_shortages_total[2m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot accept connections."
          description: Raise its limit of file descriptors, and look for clients that leak connections.

  - name: squall-layout
    rules:
      - alert: SquallHotPartition
        expr: |
          max by (topic) (rate(squall_partition_produced_bytes_total[5m])) > 1000000
          and max by (topic) (rate(squall_partition_produced_bytes_total[5m])) / avg by (topic) (rate(squall_partition_produced_bytes_total[5m])) > 2.5
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "One partition of {{ $labels.topic }} gets far more writes than the others."
          description: Look for a hot key, or a partitioner that does not spread the records.
      - alert: SquallLeaderSkew
        expr: squall_broker_leader_partitions > 20 and squall_broker_leader_partitions / scalar(avg(squall_broker_leader_partitions)) > 1.75
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} leads far more partitions than the other brokers."
          description: Run a preferred leader election, or reassign partitions.
      - alert: SquallTooManyPartitions
        expr: squall_broker_partitions > 4000
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value }} replicas."
          description: Restarts and failovers take longer. Delete unused topics, or add brokers.
      - alert: SquallRiskyDurability
        expr: |
          max by (topic) (squall_topic_setting{name="unclean.leader.election.enable"}) == 1
          or max by (topic) (squall_topic_setting{name="min.insync.replicas"}) >= max by (topic) (squall_topic_replication_factor)
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "A broker failure can stop {{ $labels.topic }} or lose its records."
          description: Use three replicas, min.insync.replicas=2 and no unclean elections.
