harness_sources += files(
  'merged_metadata.cc',
  'polled_view.cc',
)
