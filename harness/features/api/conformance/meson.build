harness_cold_sources += files(
  'api_client.cc',
  'config_requests.cc',
  'describe_requests.cc',
  'fetch_requests.cc',
  'group_members.cc',
  'group_round.cc',
  'misrouted_requests.cc',
  'offset_requests.cc',
  'produce_requests.cc',
  'record_round.cc',
  'topic_requests.cc',
)
