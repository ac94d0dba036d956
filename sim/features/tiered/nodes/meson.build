harness_sources += files(
  'remote_copies.cc',
  'tier_monitor.cc',
)
