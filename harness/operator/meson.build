harness_sources += files(
  'alter_config.cc',
  'expire_certificate.cc',
  'membership.cc',
  'migration_operator.cc',
  'operator_steps.cc',
  'reassign.cc',
  'rolling_restart.cc',
  'running_step.cc',
  'settings_tracker.cc',
)
