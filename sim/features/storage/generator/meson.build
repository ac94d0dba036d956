harness_cold_sources += files('storage_generator.cc')
