harness_sources += files('stored_log.cc')
