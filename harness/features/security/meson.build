harness_cold_sources += files(
  'access_client.cc',
  'create_users.cc',
  'expire_certificate.cc',
)
