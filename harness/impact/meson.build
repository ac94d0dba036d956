harness_sources += files(
  'bounds.cc',
  'consumer_meter.cc',
  'explain.cc',
  'impact.cc',
  'journal.cc',
  'loss_cause.cc',
  'meter.cc',
  'polled.cc',
  'record_ledger.cc',
  'totals.cc',
  'waivers.cc',
)
