harness_sources += files('table_checks.cc')
