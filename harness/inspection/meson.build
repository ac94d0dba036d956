harness_sources += files(
  'cluster_watch.cc',
  'coordinator_watch.cc',
  'ensemble_watch.cc',
  'invariant_scope.cc',
  'member_progress.cc',
  'node_states.cc',
)
