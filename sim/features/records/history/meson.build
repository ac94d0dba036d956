harness_sources += files(
  'history_checks.cc',
  'offsets_for_times.cc',
  'record_checks.cc',
  'stays_available.cc',
)
