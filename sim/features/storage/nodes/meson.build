harness_sources += files(
  'flush_timer_monitor.cc',
  'producer_state_rules.cc',
  'restart_check.cc',
  'retention_rules.cc',
  'storage_claims.cc',
  'verifier_check.cc',
)
