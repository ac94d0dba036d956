harness_sources += files(
  'edits.cc',
  'edits_of_cluster.cc',
  'edits_of_faults.cc',
  'edits_of_settings.cc',
  'failure.cc',
  'shrink.cc',
)
