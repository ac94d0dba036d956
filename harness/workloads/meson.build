harness_sources += files(
  'admin_client.cc',
  'consumer_client.cc',
  'control_client.cc',
  'group_client.cc',
  'member_events.cc',
  'producer_client.cc',
  'reader.cc',
  'start_clients.cc',
  'stray_requests.cc',
  'znode_client.cc',
  'znode_control.cc',
  'znode_reporter.cc',
)
