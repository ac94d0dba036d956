harness_sources += files(
  'gates.cc',
  'gauges.cc',
  'group_watch.cc',
  'partition_health.cc',
  'run_result.cc',
  'runner.cc',
)
