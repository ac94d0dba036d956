broker_sources += files(
  'client_quotas.cc',
  'connection_limiter.cc',
  'quota_table.cc',
  'usage.cc',
)
