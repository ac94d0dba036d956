broker_sources += files(
  'fetch_watch.cc',
)
