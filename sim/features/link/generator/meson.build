harness_cold_sources += files('link_generator.cc')
