harness_cold_sources += files('zookeeper_generator.cc')
