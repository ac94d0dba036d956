broker_sources += files(
  'config.cc',
  'config_keys.cc',
  'config_page.cc',
  'config_schema.cc',
  'config_value.cc',
  'listener_list.cc',
  'properties.cc',
  'quorum_addresses.cc',
  'throttled_replicas.cc',
  'topic_config.cc',
)
