subdir('generator')
subdir('history')
harness_sources += files(
  'consumer_client.cc',
  'control_client.cc',
  'existing_data.cc',
  'producer_churn.cc',
  'producer_client.cc',
  'reader.cc',
)
harness_cold_sources += files('records_feature.cc')
