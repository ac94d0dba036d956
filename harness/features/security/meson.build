subdir('generator')
harness_cold_sources += files(
  'access_client.cc',
  'security_feature.cc',
)
