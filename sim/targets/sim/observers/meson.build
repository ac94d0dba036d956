harness_sources += files(
  'cluster_invariants.cc',
  'cluster_state.cc',
  'server_observer.cc',
  'server_observer_replica.cc',
  'server_observer_tiers.cc',
)
