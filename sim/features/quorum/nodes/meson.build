harness_sources += files(
  'committed_metadata.cc',
  'controller_monitor.cc',
  'lifecycle_monitor.cc',
  'partition_change_rules.cc',
  'quorum_checks.cc',
  'quorum_message_monitor.cc',
  'quorum_monitor.cc',
  'quorum_observer.cc',
  'quorum_observer_restart.cc',
)
