sweep_sources = files(
  'child_runs.cc',
  'explorer.cc',
  'fault_ledger.cc',
  'report.cc',
  'sweep.cc',
  'sweep_findings.cc',
  'sweep_jobs.cc',
  'sweep_json.cc',
  'sweep_junit.cc',
  'sweep_report.cc',
  'sweep_results.cc',
  'sweep_variants.cc',
)
