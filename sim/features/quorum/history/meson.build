harness_sources += files(
  'metadata_durable.cc',
  'metadata_linearizable.cc',
)
