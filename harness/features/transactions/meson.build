subdir('history')
subdir('nodes')
harness_sources += files(
  'committed_reader.cc',
  'phases_transactions.cc',
  'transaction_client.cc',
  'transaction_control.cc',
  'transaction_instance.cc',
)
