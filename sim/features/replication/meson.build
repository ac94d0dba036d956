subdir('generator')
subdir('nodes')
harness_sources += files(
  'cluster_watch.cc',
  'degraded_clock.cc',
  'gauges.cc',
  'lagging_replicas.cc',
  'partition_health.cc',
  'rebuild_meter.cc',
  'rebuild_pace.cc',
  'rebuild_waits.cc',
  'resource_meter.cc',
  'throttle_meter.cc',
)
harness_cold_sources += files(
  'liveness_core.cc',
  'replication_feature.cc',
)
