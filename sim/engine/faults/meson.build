harness_cold_sources += files(
  'fault_actions.cc',
  'fault_scheduler.cc',
  'node_roles.cc',
  'on_demand.cc',
  'power_cut_survey.cc',
  'struck.cc',
  'trigger_filter.cc',
  'voter_changes.cc',
)
