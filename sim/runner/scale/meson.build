harness_cold_sources += files(
  'estimate.cc',
  'real_units.cc',
  'scale_down.cc',
  'write_load.cc',
)
