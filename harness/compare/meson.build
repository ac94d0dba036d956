command_sources += files(
  'compare.cc',
  'compare_run.cc',
  'compare_setup.cc',
  'compare_timeouts.cc',
  'grid.cc',
  'phases.cc',
)
