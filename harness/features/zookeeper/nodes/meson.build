harness_sources += files(
  'committed_znodes.cc',
  'migration_ends.cc',
  'one_zab_leader_an_epoch.cc',
  'trees_equal.cc',
  'zab_observer.cc',
  'znode_controller_observer.cc',
)
