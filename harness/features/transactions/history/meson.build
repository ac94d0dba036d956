harness_sources += files(
  'transaction_checks.cc',
  'transaction_producers.cc',
)
