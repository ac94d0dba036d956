harness_cold_sources += files('replication_generator.cc')
