subdir('conformance')
subdir('service')
harness_sources += files(
  'admin_client.cc',
  'rare_requests.cc',
)
