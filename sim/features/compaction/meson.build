subdir('generator')
subdir('history')
subdir('nodes')
harness_cold_sources += files('compaction_feature.cc')
harness_sources += files(
  'table_client.cc',
  'table_restorer.cc',
)
