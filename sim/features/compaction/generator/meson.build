harness_cold_sources += files('compaction_generator.cc')
