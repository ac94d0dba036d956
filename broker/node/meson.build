broker_sources += files(
  'fetch_watch.cc',
  'node_status.cc',
  'setting_warnings.cc',
)
