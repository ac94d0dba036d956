command_sources += files(
  'client_failover.cc',
  'client_grid.cc',
  'compare.cc',
  'compare_run.cc',
  'compare_setup.cc',
  'compare_targets.cc',
  'compare_timeouts.cc',
  'grid.cc',
  'phases.cc',
)
