broker_sources += files(
  'control_collector.cc',
  'group_collector.cc',
  'lag_monitor.cc',
  'node_monitor.cc',
  'offset_history.cc',
  'partition_collector.cc',
)
