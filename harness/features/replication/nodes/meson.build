harness_sources += files(
  'high_watermark_monotonic.cc',
  'partition_change_rules.cc',
  'partition_monitor.cc',
  'recovers.cc',
  'replicas_equal.cc',
)
