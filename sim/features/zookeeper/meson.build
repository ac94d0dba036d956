subdir('generator')
subdir('history')
subdir('nodes')
harness_cold_sources += files(
  'migration_operator.cc',
  'znode_model.cc',
  'znode_round.cc',
  'zookeeper_feature.cc',
)
harness_sources += files(
  'znode_client.cc',
  'znode_control.cc',
  'znode_reporter.cc',
)
