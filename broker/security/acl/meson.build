broker_sources += files(
  'acl_index.cc',
  'audit_log.cc',
  'authorizer.cc',
)
