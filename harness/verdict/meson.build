subdir('impact')
harness_sources += files(
  'series.cc',
  'timeline.cc',
)
