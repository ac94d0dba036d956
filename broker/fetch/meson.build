broker_sources += files(
  'fetch_reader.cc',
  'fetch_session.cc',
  'restore_grace.cc',
)
