# Unit tests for `promtool test rules`. Each test lists every alert that fires.
# The series labelled "a" has the problem; the one labelled "b" comes close. Alerts on the whole cluster are also evaluated at a quiet time.
rule_files: [../../tools/monitoring/alerts.yml]
evaluation_interval: 15s
tests:
  # A short restart and a node of another job are ignored.
  - interval: 15s
    input_series:
      - {series: 'up{instance="a",job="squall"}', values: 0x9}
      - {series: 'up{instance="b",job="squall"}', values: 1x6 0 0 0}
      - {series: 'up{instance="c",job="other"}', values: 0x9}
    promql_expr_test:
      - {expr: &firing 'count without (alertstate, severity) (ALERTS{alertstate="firing"})', eval_time: 135s, exp_samples: [{labels: '{alertname="SquallNodeDown",instance="a",job="squall"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_controller_broker_fenced{broker="a"}', values: 1x9}
      - {series: 'squall_controller_broker_fenced{broker="b"}', values: 0x6 1 1 1}
    promql_expr_test:
      - {expr: *firing, eval_time: 135s, exp_samples: [{labels: '{alertname="SquallBrokerFenced",broker="a"}', value: 1}]}

  # A failover of one scrape is ignored.
  - interval: 15s
    input_series:
      - {series: 'squall_controller_active{instance="a"}', values: 1 0x9}
      - {series: 'squall_controller_active{instance="b"}', values: 0 0 1 1 1 0x4}
    promql_expr_test:
      - {expr: *firing, eval_time: 45s, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="SquallNoActiveController"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_controller_active{instance="a"}', values: 1x12}
      - {series: 'squall_controller_active{instance="b"}', values: 0 1 1 0 1x8}
    promql_expr_test:
      - {expr: *firing, eval_time: 90s, exp_samples: []}
      - {expr: *firing, eval_time: 150s, exp_samples: [{labels: '{alertname="SquallMultipleActiveControllers"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_controller_offline_partitions{instance="a"}', values: 0 3 0 0 2x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 75s, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="SquallOfflinePartitions"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_broker_under_min_isr_partitions{instance="a"}', values: 3x9}
      - {series: 'squall_broker_under_min_isr_partitions{instance="b"}', values: 0x7 3 3}
    promql_expr_test:
      - {expr: *firing, eval_time: 135s, exp_samples: [{labels: '{alertname="SquallUnderMinIsr",instance="a"}', value: 1}]}

  # A change of leader does not restart the wait.
  - interval: 15s
    input_series:
      - {series: 'squall_follower_out_of_sync_partitions{instance="x",follower="a"}', values: 2x4 0x7}
      - {series: 'squall_follower_out_of_sync_partitions{instance="y",follower="a"}', values: 0x4 2x7}
      - {series: 'squall_follower_out_of_sync_partitions{instance="y",follower="b"}', values: 0x6 2x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="SquallFollowerOutOfSync",follower="a"}', value: 1}]}

  # One restart shrinks many ISRs, but only once.
  - interval: 15s
    input_series:
      - {series: 'squall_follower_isr_shrinks_total{follower="a"}', values: 0+1x9}
      - {series: 'squall_follower_isr_shrinks_total{follower="b"}', values: 0 0 400 900x6}
    promql_expr_test:
      - {expr: *firing, eval_time: 135s, exp_samples: [{labels: '{alertname="SquallIsrChurn",follower="a"}', value: 1}]}

  # A counter reset is no election.
  - interval: 15s
    input_series:
      - {series: 'squall_broker_unclean_leader_elections_total{instance="a"}', values: 0 0 1 1}
      - {series: 'squall_broker_unclean_leader_elections_total{instance="b"}', values: 1 1 0 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 45s, exp_samples: [{labels: '{alertname="SquallUncleanLeaderElection",instance="a"}', value: 1}]}

  # Three elections are a rolling restart.
  - interval: 15s
    input_series:
      - {series: 'squall_controller_elections_total{instance="a"}', values: 0 1 1 2x5 2+1x5}
      - {series: 'squall_controller_elections_total{instance="b"}', values: 0 0 1x12}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: []}
      - {expr: *firing, eval_time: 210s, exp_samples: [{labels: '{alertname="SquallControllerFlapping"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_metadata_age_seconds{instance="a"}', values: 0+15x9}
      - {series: 'squall_metadata_age_seconds{instance="b"}', values: 0 15 0 15 30 0x4}
    promql_expr_test:
      - {expr: *firing, eval_time: 135s, exp_samples: [{labels: '{alertname="SquallMetadataStale",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_broker_log_directory_offline{dir="a"}', values: 0 1}
      - {series: 'squall_broker_log_directory_offline{dir="b"}', values: 0 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 15s, exp_samples: [{labels: '{alertname="SquallLogDirectoryOffline",dir="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_broker_scrub_unrepaired{instance="a"}', values: 1x24}
      - {series: 'squall_broker_scrub_unrepaired{instance="b"}', values: 1x8 0x15}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="SquallCorruptData",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_disk_free_bytes{instance="a"}', values: 9x9}
      - {series: 'squall_disk_free_bytes{instance="b"}', values: 11x9}
      - {series: 'squall_disk_size_bytes{instance="a"}', values: 100x9}
      - {series: 'squall_disk_size_bytes{instance="b"}', values: 100x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="SquallDiskAlmostFull",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_disk_free_inodes{instance="a"}', values: 9x9}
      - {series: 'squall_disk_free_inodes{instance="b"}', values: 11x9}
      - {series: 'squall_disk_inodes{instance="a"}', values: 100x9}
      - {series: 'squall_disk_inodes{instance="b"}', values: 100x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="SquallDiskAlmostOutOfInodes",instance="a"}', value: 1}]}

  # The second disk would last for days.
  - interval: 15s
    input_series:
      - {series: 'squall_disk_free_bytes{instance="a"}', values: 3000-10x80}
      - {series: 'squall_disk_free_bytes{instance="b"}', values: 3000-0.1x80}
      - {series: 'squall_disk_size_bytes{instance="a"}', values: 10000x80}
      - {series: 'squall_disk_size_bytes{instance="b"}', values: 10000x80}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="SquallDiskFillingUp",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_disk_operation_seconds_sum{instance="a"}', values: 0+2x9}
      - {series: 'squall_disk_operation_seconds_sum{instance="b"}', values: 0+0.4x9}
      - {series: 'squall_disk_operation_seconds_count{instance="a"}', values: 0+10x9}
      - {series: 'squall_disk_operation_seconds_count{instance="b"}', values: 0+10x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="SquallDiskSlow",instance="a"}', value: 1}]}

  # The second disk is busy, and the third is idle.
  - interval: 15s
    input_series:
      - {series: 'squall_disk_operations_in_flight{instance="a",dir="d"}', values: 1x9}
      - {series: 'squall_disk_operations_in_flight{instance="b",dir="d"}', values: 1x9}
      - {series: 'squall_disk_operations_in_flight{instance="c",dir="d"}', values: 0x9}
      - {series: 'squall_disk_operation_seconds_count{instance="a",dir="d"}', values: 7x9}
      - {series: 'squall_disk_operation_seconds_count{instance="b",dir="d"}', values: 7+1x9}
      - {series: 'squall_disk_operation_seconds_count{instance="c",dir="d"}', values: 7x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="SquallDiskStalled",instance="a",dir="d"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_broker_cleaner_uncleanable_partitions{instance="a"}', values: 1x64}
      - {series: 'squall_broker_cleaner_uncleanable_partitions{instance="b"}', values: 0x40 1x23}
    promql_expr_test:
      - {expr: *firing, eval_time: 16m, exp_samples: [{labels: '{alertname="SquallCompactionFailing",instance="a"}', value: 1}]}

  # Long polls are slow by design.
  - interval: 15s
    input_series:
      - {series: 'squall_broker_request_seconds_bucket{instance="a",api="Produce",le="1"}', values: 0+90x12}
      - {series: 'squall_broker_request_seconds_bucket{instance="b",api="Produce",le="1"}', values: 0+995x12}
      - {series: 'squall_broker_request_seconds_bucket{instance="a",api="Produce",le="10"}', values: 0+100x12}
      - {series: 'squall_broker_request_seconds_bucket{instance="a",api="Produce",le="+Inf"}', values: 0+100x12}
      - {series: 'squall_broker_request_seconds_bucket{instance="b",api="Produce",le="10"}', values: 0+1000x12}
      - {series: 'squall_broker_request_seconds_bucket{instance="b",api="Produce",le="+Inf"}', values: 0+1000x12}
      - {series: 'squall_broker_request_seconds_bucket{instance="b",api="FetchConsumer",le="+Inf"}', values: 0+500x12}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="SquallProduceSlow",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_broker_request_errors_total{instance="a",api="Produce"}', values: 0+10x12}
      - {series: 'squall_broker_request_errors_total{instance="b",api="Produce"}', values: 0+1x12}
      - {series: 'squall_broker_requests_total{instance="a",api="Produce"}', values: 0+100x12}
      - {series: 'squall_broker_requests_total{instance="b",api="Produce"}', values: 0+100x12}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="SquallProduceErrors",instance="a"}', value: 1}]}

  # The second node has eight threads.
  - interval: 15s
    input_series:
      - {series: 'squall_event_loop_busy_seconds_total{instance="a"}', values: 0+14x12}
      - {series: 'squall_event_loop_busy_seconds_total{instance="b"}', values: 0+14x12}
      - {series: 'squall_event_loop_threads{instance="a"}', values: 1x12}
      - {series: 'squall_event_loop_threads{instance="b"}', values: 8x12}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="SquallEventLoopSaturated",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_event_loop_stall_seconds_sum{instance="a"}', values: 100+3x9}
      - {series: 'squall_event_loop_stall_seconds_sum{instance="b"}', values: 100+0.2x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 135s, exp_samples: [{labels: '{alertname="SquallEventLoopStalls",instance="a"}', value: 1}]}

  # Either direction counts, but their sum does not.
  - interval: 15s
    input_series:
      - {series: 'squall_network_sent_bytes_total{instance="a"}', values: 0+100x12}
      - {series: 'squall_network_sent_bytes_total{instance="b"}', values: 0+1000x12}
      - {series: 'squall_network_received_bytes_total{instance="a"}', values: 0+1450x12}
      - {series: 'squall_network_received_bytes_total{instance="b"}', values: 0+1000x12}
      - {series: 'squall_network_capacity_bytes_per_second{instance="a"}', values: 100x12}
      - {series: 'squall_network_capacity_bytes_per_second{instance="b"}', values: 100x12}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="SquallNetworkSaturated",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_group_lag_seconds{group="a",topic="t"}', values: 100+15x9}
      - {series: 'squall_group_lag_records{group="a",topic="t"}', values: 2x9}
      - {series: 'squall_group_lag_seconds{group="backfill",topic="t"}', values: 900-30x9}
      - {series: 'squall_group_lag_records{group="backfill",topic="t"}', values: 900-30x9}
      - {series: 'squall_group_lag_seconds{group="b",topic="t"}', values: 100x9}
      - {series: 'squall_group_lag_seconds{group="before-marker",topic="t"}', values: 100+15x9}
      - {series: 'squall_group_lag_records{group="before-marker",topic="t"}', values: 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 135s, exp_samples: [{labels: '{alertname="SquallConsumerLagging",group="a",topic="t"}', value: 1}]}
    alert_rule_test:
      - alertname: SquallConsumerLagging
        eval_time: 135s
        exp_alerts:
          - exp_labels: {group: a, topic: t, severity: warning}
            exp_annotations:
              summary: Group a is 3m 55s behind on t.
              description: Check that its consumers run and keep up. Delete the group if it is no longer used.

  # A deployment rebalances a few times.
  - interval: 15s
    input_series:
      - {series: 'squall_group_rebalances_total{group="a"}', values: 0+1x32}
      - {series: 'squall_group_rebalances_total{group="b"}', values: 0x10 1+4x5 21x15}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="SquallRebalanceStorm",group="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_partition_open_transaction_age_seconds{topic="a"}', values: 1190+15x1}
      - {series: 'squall_partition_open_transaction_age_seconds{topic="b"}', values: 880+15x1}
    promql_expr_test:
      - {expr: *firing, eval_time: 15s, exp_samples: [{labels: '{alertname="SquallHangingTransaction",topic="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_share_dropped_records_total{instance="a"}', values: 0 1x30}
      - {series: 'squall_share_dropped_records_total{instance="b"}', values: 4x31}
      - {series: 'squall_share_state_failures_total{instance="c"}', values: 0+15x31}
      - {series: 'squall_share_state_failures_total{instance="d"}', values: 0 30x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="SquallShareRecordsDropped",instance="a"}', value: 1},
          {labels: '{alertname="SquallShareStateFailing",instance="c"}', value: 1}]}

  # Errors that have ended, or that leave nothing to upload, are ignored.
  - interval: 15s
    input_series:
      - {series: 'squall_broker_remote_copy_errors_total{instance="a"}', values: 0+1x48}
      - {series: 'squall_partition_remote_copy_lag_bytes{instance="a"}', values: 100x48}
      - {series: 'squall_broker_remote_copy_errors_total{instance="b"}', values: 0+1x8 8x40}
      - {series: 'squall_partition_remote_copy_lag_bytes{instance="b"}', values: 100x48}
      - {series: 'squall_broker_remote_copy_errors_total{instance="c"}', values: 0+1x48}
      - {series: 'squall_partition_remote_copy_lag_bytes{instance="c"}', values: 0x48}
    promql_expr_test:
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="SquallUploadsFailing",instance="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_mirror_partition_last_fetch_age_seconds{link="a"}', values: 0+15x10}
      - {series: 'squall_mirror_partition_last_fetch_age_seconds{link="b"}', values: 0x5 15+15x4}
    promql_expr_test:
      - {expr: *firing, eval_time: 150s, exp_samples: [{labels: '{alertname="SquallMirrorStalled",link="a"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_mirror_topic_state{link="a",topic="t",state="failed"}', values: 1x1}
      - {series: 'squall_mirror_topic_state{link="b",topic="t",state="paused"}', values: 1x1}
    promql_expr_test:
      - {expr: *firing, eval_time: 15s, exp_samples: [{labels: '{alertname="SquallMirrorFailed",link="a",topic="t"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'squall_broker_remote_fetch_errors_total{instance="a"}', values: 0+1x24}
      - {series: 'squall_broker_remote_fetch_errors_total{instance="b"}', values: 0+1x8 8x16}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="SquallRemoteReadsFailing",instance="a"}', value: 1}]}
