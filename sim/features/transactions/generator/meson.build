harness_cold_sources += files('transactions_generator.cc')
