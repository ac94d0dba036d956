command_sources += files(
  'calibrate.cc',
  'calibrate_brokers.cc',
  'calibrate_machine.cc',
  'calibrate_znodes.cc',
  'calibration.cc',
)
