subdir('generator')
subdir('history')
subdir('nodes')
harness_sources += files(
  'committed_reader.cc',
  'transaction_client.cc',
  'transaction_control.cc',
  'transaction_instance.cc',
)
harness_cold_sources += files('transactions_feature.cc')
