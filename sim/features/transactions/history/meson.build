harness_sources += files(
  'transaction_checks.cc',
  'transaction_producers.cc',
)
harness_cold_sources += files('transaction_waivers.cc')
