subdir('generator')
subdir('scale')
harness_sources += files(
  'abstract_state.cc',
  'check_results.cc',
  'gates.cc',
  'runner.cc',
)
