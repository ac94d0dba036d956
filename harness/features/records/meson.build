subdir('history')
harness_sources += files(
  'consumer_client.cc',
  'control_client.cc',
  'existing_data.cc',
  'phases_preload.cc',
  'producer_churn.cc',
  'producer_client.cc',
  'reader.cc',
)
