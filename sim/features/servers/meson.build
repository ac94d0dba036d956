harness_cold_sources += files(
  'group_tombstones.cc',
  'isr_recovery.cc',
  'late_markers.cc',
  'log_timeline.cc',
  'replica_comparison.cc',
  'segment_appends.cc',
  'segment_files.cc',
  'server_failures.cc',
  'servers_feature.cc',
)
