command_sources += files(
  'explorer.cc',
  'fault_ledger.cc',
  'feedback.cc',
  'scenario_runs.cc',
  'sweep.cc',
  'sweep_findings.cc',
  'sweep_jobs.cc',
  'sweep_loop.cc',
  'sweep_results.cc',
  'sweep_variants.cc',
)
