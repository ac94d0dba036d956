harness_sources += files(
  'high_watermark_monotonic.cc',
  'partition_monitor.cc',
  'recovers.cc',
)
