harness_sources += files(
  'check_set.cc',
)
