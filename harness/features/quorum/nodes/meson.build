harness_sources += files(
  'committed_metadata.cc',
  'committed_never_truncated.cc',
  'controller_monitor.cc',
  'identity_kept.cc',
  'leader_completeness.cc',
  'lifecycle_monitor.cc',
  'log_matching.cc',
  'one_leader_an_epoch.cc',
  'quorum_message_monitor.cc',
  'quorum_monitor.cc',
  'quorum_observer.cc',
  'replayed_equally.cc',
)
