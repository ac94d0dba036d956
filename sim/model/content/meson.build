harness_sources += files(
  'batch_catalog.cc',
  'batch_descriptor.cc',
  'described_batches.cc',
  'preloaded_batches.cc',
  'preloaded_log.cc',
)
