harness_sources += files(
  'committed_znodes.cc',
  'zab_observer.cc',
  'znode_controller_observer.cc',
)
