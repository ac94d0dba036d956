harness_cold_sources += files(
  'ensemble_config.cc',
  'feasibility.cc',
  'freeze.cc',
  'node_config.cc',
  'plan.cc',
  'rate_schedule.cc',
  'run_id.cc',
  'security.cc',
  'server_config.cc',
)
