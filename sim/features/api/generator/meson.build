harness_cold_sources += files('api_generator.cc')
