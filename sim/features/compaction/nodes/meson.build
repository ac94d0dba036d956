harness_sources += files(
  'cleaner_observer.cc',
  'compaction_rules.cc',
)
