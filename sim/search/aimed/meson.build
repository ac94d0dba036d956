harness_cold_sources += files(
  'aimed_search.cc',
  'episode.cc',
  'patterns.cc',
)
