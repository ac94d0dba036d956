command_sources += files(
  'corpus.cc',
  'fuzz.cc',
  'generated_runs.cc',
)
