subdir('history')
subdir('nodes')
harness_sources += files(
  'table_client.cc',
  'table_restorer.cc',
  'table_watch.cc',
)
