harness_sources += files(
  'branching.cc',
  'cluster.cc',
  'cluster_watch.cc',
  'ensemble.cc',
  'ensemble_watch.cc',
  'hardware.cc',
  'message_log.cc',
  'node_states.cc',
  'replica_files.cc',
)
