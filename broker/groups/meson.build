broker_sources += files(
  'group_service.cc',
  'group_shard.cc',
  'group_topics.cc',
)
