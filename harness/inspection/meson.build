harness_sources += files(
  'cluster_watch.cc',
  'ensemble_watch.cc',
  'node_states.cc',
)
