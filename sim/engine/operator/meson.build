harness_cold_sources += files(
  'add_partitions.cc',
  'alter_config.cc',
  'finalize.cc',
  'membership.cc',
  'operator_steps.cc',
  'reassign.cc',
  'rolling_restart.cc',
  'running_step.cc',
  'settings_tracker.cc',
)
