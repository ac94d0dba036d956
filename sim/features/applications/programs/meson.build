application_sources += files(
  'application_faults.cc',
  'application_replica.cc',
  'deployment.cc',
  'hosted_program.cc',
  'output_log.cc',
  'program_checks.cc',
  'readiness.cc',
  'time_choice.cc',
)
