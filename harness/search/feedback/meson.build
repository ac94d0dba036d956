harness_cold_sources += files(
  'corpus.cc',
  'feedback.cc',
)
