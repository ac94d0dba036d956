broker_sources += files(
  'format.cc',
  'format_options.cc',
  'node_storage.cc',
)
