harness_cold_sources += files('records_generator.cc')
