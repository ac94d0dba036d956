broker_sources += files(
  'fetch_watch.cc',
  'node_status.cc',
)
