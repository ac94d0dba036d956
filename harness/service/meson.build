harness_sources += files(
  'allowances.cc',
  'quiet_watch.cc',
)
