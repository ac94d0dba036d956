harness_sources += files(
  'cluster_invariants.cc',
  'cluster_state.cc',
  'invariant_checks.cc',
  'invariant_scope.cc',
  'server_observer.cc',
  'server_observer_replica.cc',
  'server_observer_tiers.cc',
)
