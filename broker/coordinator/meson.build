broker_sources += files(
  'coordinator_shard.cc',
  'coordinator_shard_load.cc',
)
