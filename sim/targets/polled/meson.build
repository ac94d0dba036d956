harness_cold_sources += files(
  'merged_metadata.cc',
  'polled_view.cc',
)
