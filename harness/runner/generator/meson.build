harness_cold_sources += files(
  'brokers.cc',
  'fault_patterns.cc',
  'generator.cc',
  'held_messages.cc',
  'operator_steps.cc',
  'stale_epoch_patterns.cc',
  'topology.cc',
)
