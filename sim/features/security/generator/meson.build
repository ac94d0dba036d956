harness_cold_sources += files('security_generator.cc')
