harness_cold_sources += files(
  'committed_log.cc',
  'destination_audit.cc',
  'destination_cluster.cc',
  'link_run.cc',
  'link_steps.cc',
  'mirror_progress.cc',
  'mirror_watch.cc',
  'moved_clients.cc',
  'phases_link.cc',
)
