harness_sources += files('znode_checks.cc')
