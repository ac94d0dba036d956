harness_sources += files(
  'atlas.cc',
  'series.cc',
  'serve_check.cc',
  'timeline.cc',
)
