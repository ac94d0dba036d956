subdir('scale')
harness_sources += files(
  'abstract_state.cc',
  'active_run.cc',
  'check_set.cc',
  'gates.cc',
  'run_result.cc',
  'run_scenario.cc',
  'runner.cc',
)
