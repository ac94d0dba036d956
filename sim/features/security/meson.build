subdir('generator')
harness_cold_sources += files(
  'access_client.cc',
  'access_logins.cc',
  'api_permissions.cc',
  'security_feature.cc',
)
