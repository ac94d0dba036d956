subdir('generator')
subdir('history')
subdir('nodes')
harness_sources += files(
  'coordinator_watch.cc',
  'group_client.cc',
  'group_watch.cc',
  'member_progress.cc',
  'stray_requests.cc',
)
harness_cold_sources += files('groups_feature.cc')
