harness_sources += files(
  'committed_records.cc',
  'stored_log.cc',
)
