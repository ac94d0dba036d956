harness_cold_sources += files(
  'corpus.cc',
  'corpus_file.cc',
  'distiller.cc',
  'feature_time.cc',
  'feedback.cc',
)
