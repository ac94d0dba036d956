harness_sources += files(
  'committed_znodes.cc',
  'znode_controller_observer.cc',
)
# Zab and the controller each have a `zookeeper::Tick`, so their observers cannot share a unity unit.
harness_cold_sources += files('zab_observer.cc')
