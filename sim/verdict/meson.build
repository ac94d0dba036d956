subdir('impact')
harness_sources += files(
  'catalogue.cc',
  'check.cc',
  'series.cc',
  'subject.cc',
  'timeline.cc',
  'waiver_ledger.cc',
)
