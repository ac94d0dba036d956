command_sources += files(
  'calibrate.cc',
  'calibrate_brokers.cc',
  'calibrate_machine.cc',
  'calibrate_target.cc',
  'calibrate_znodes.cc',
  'calibration.cc',
  'cost_fit.cc',
  'measurements.cc',
  'profile_fit.cc',
)
