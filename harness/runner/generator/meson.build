harness_cold_sources += files(
  'brokers.cc',
  'client_options.cc',
  'continuations.cc',
  'fault_patterns.cc',
  'generator.cc',
  'held_messages.cc',
  'load.cc',
  'operator_steps.cc',
  'settings.cc',
  'stale_epoch_patterns.cc',
  'topology.cc',
)
