harness_sources += files('transaction_monitor.cc')
