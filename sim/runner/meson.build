subdir('generator')
subdir('scale')
harness_cold_sources += files('component_scenario.cc')
harness_sources += files(
  'abstract_state.cc',
  'check_results.cc',
  'gates.cc',
  'runner.cc',
)
