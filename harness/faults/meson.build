harness_sources += files(
  'atlas.cc',
  'disk_faults.cc',
  'fault_actions.cc',
  'fault_scheduler.cc',
  'liveness_core.cc',
  'struck.cc',
  'voter_changes.cc',
)
