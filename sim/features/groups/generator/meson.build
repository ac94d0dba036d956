harness_cold_sources += files('groups_generator.cc')
