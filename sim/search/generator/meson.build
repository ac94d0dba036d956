harness_cold_sources += files(
  'choices.cc',
  'draft.cc',
  'fault_actions.cc',
  'fault_schedule.cc',
  'script.cc',
)
