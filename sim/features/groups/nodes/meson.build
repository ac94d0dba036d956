harness_sources += files(
  'classic_audit.cc',
  'consumer_audit.cc',
  'consumer_audit_assignments.cc',
  'conversion.cc',
  'coordinator_audit.cc',
  'expected_errors.cc',
  'logged_group.cc',
  'offset_audit.cc',
)
