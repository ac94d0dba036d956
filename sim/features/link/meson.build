subdir('generator')
harness_cold_sources += files(
  'admin_audit.cc',
  'committed_log.cc',
  'destination_audit.cc',
  'link_drill.cc',
  'link_feature.cc',
  'link_steps.cc',
  'link_waivers.cc',
  'mirror_progress.cc',
  'mirror_settings.cc',
  'mirror_watch.cc',
)
