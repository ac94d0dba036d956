subdir('conformance')
subdir('generator')
subdir('service')
harness_sources += files(
  'admin_client.cc',
  'deletion_watch.cc',
  'rare_requests.cc',
  'topic_audit.cc',
)
harness_cold_sources += files('api_feature.cc')
