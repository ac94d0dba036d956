application_sources += files(
  'feeder.cc',
  'feeds.cc',
)
