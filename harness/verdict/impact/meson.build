harness_sources += files(
  'bounds.cc',
  'cluster_impact.cc',
  'committed_reads.cc',
  'consumer_meter.cc',
  'explain.cc',
  'impact.cc',
  'journal.cc',
  'latency_recorder.cc',
  'loss_cause.cc',
  'meter.cc',
  'operation_meter.cc',
  'polled.cc',
  'record_ledger.cc',
  'timeout_notes.cc',
  'totals.cc',
  'write_outages.cc',
)
harness_cold_sources += files('waivers.cc')
