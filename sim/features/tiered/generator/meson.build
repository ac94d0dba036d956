harness_cold_sources += files('tiered_generator.cc')
