harness_cold_sources += files('quorum_generator.cc')
